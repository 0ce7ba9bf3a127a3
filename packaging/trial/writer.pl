# writer.pl ID: writes to the trial's files as Proxmox VE's HA does, and tells the supervisor how that goes.
#
# Each round also renames count.N to count.N+1. That fails if an acknowledged rename was undone, so a lost write shows
# without a common clock. Two writing sides show too, since their merge undoes one of them.
use strict;
use warnings;
use POSIX ();

my ($id) = @ARGV;
my $pve = '/var/tmp/etc/pve';
my ($own, $lock) = ("$pve/nodes/node$id", "$pve/priv/lock/ha_agent_node${id}_lock");
my $machine = (POSIX::uname)[4];
my $renameat2 = {x86_64 => 316, aarch64 => 276, riscv64 => 276, ppc64le => 357}->{$machine}
    or die "the trial cannot run on $machine\n";
my ($AT_FDCWD, $RENAME_NOREPLACE) = (-100, 1);
my $count = 0;
$| = 1;

sub now { (POSIX::times)[0] / 100 }
sub pause { select undef, undef, undef, $_[0] }
sub mounted { -e "$pve/.version" }

sub put {
    my ($path, $text) = @_;
    open my $file, '>', $path or return;
    return syswrite($file, $text) && close $file;
}

sub begin_count {
    mounted() or return;
    mkdir "$pve/$_" for 'nodes', "nodes/node$id", 'priv', 'priv/lock';
    return -d "$pve/priv/lock" && put("$own/count.0", 'x');
}

# A node's view is current after a write of its own. The second write shows that cfsd has lived through the listing.
sub find_count {
    my $current = sub { mounted() && put("$pve/probe$id", 'x') && mounted() };
    $current->() or return;
    my $listing;
    opendir $listing, $own or $! == POSIX::ENOENT or return;
    my ($found) = map { /^count\.(\d+)$/ } -d $own ? readdir $listing : ();
    $current->() or return;
    return if !defined $found && !begin_count();
    printf "lost %d\n", $count - ($found // -1) if ($found // -1) < $count;
    $count = $found // 0;    # it is higher if a rename took effect without an answer
}

sub round {
    my ($began, $from, $to) = (now(), "$own/count.$count", "$own/count." . ($count + 1));
    mounted() or return;
    if (syscall($renameat2, $AT_FDCWD, $from, $AT_FDCWD, $to, $RENAME_NOREPLACE) != 0) {
        find_count() if $! == POSIX::ENOENT || $! == POSIX::EEXIST;
        return;
    }
    $count++;
    print "renamed $began\n";
    utime(0, time, $lock) or mkdir $lock or utime(0, 0, $lock), return;    # the last call frees a lock that has expired
    return put("$own/lrm_status.tmp", "$count " x 50) && rename "$own/lrm_status.tmp", "$own/lrm_status";
}

pause(0.5) until begin_count();
while (1) {
    my $first = my $last = now();
    my $watching = -e '/var/tmp/watching';
    until (round()) {
        pause($watching ? 1 : 0.2);
        $last = now();
    }
    printf "round %s %.2f\n", $last, now() - $first;
    pause($watching ? 5 : 0.2);
}
