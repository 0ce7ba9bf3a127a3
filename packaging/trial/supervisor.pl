# supervisor.pl RUN ID FACT...: the main process of the trial's unit. It runs the daemons, the writer and the prober, and plays the drill.
#
# Commands come on standard input, and its end before "watch" ends the trial. What the report needs goes to the journal
# in lines that begin with @RUN. The supervisor never touches the mount, so a frozen cfsd does not stop it.
use strict;
use warnings;
use IO::Select;
use List::Util qw(max);
use POSIX ();

my ($run, $id, @facts) = @ARGV;
my $root = '/var/tmp';
my %command = (
    totemd => ["$root/totemd", '-f', '--root', $root, '--node', $id],
    cfsd   => ["$root/cfsd", '-f', '--root', $root, '--name', "node$id", '--history-mib', 8],
    writer => ['perl', "$root/writer.pl", $id],
);
my @daemons = qw(totemd cfsd);
my %lines_an_hour = (log => 600, event => 300);
my $HA_RESETS = 60;    # seconds without a write
my $ALONE = 12;        # seconds without quorum; cfsd would write without a majority after 10
my $LINGER = 10;       # seconds after the end, so that no other node sees this one go before its own end
my $SETTLED = 3;       # seconds after which a path that totemd calls down is not just recovering

sub now { (POSIX::times)[0] / 100 }
sub record { print "\@$run @_\n" }

my $inputs = IO::Select->new(\*STDIN);
my (%pid, %source, %unread, %spent, %members, $size);
my ($writes, $lost, $watching, $ended, $stalled) = (0, 0);
my ($members_since, $inquorate_since, $last_round, $next_sum) = (now(), undef, now(), now());
my $deadline = now() + 275;    # without "watch"
my $step;                      # the step of the drill that this node observes
my $healing = 'start';         # the step after which it waits for all nodes, and for a write
my $healing_since = now();
my ($longest_pause, $longest_wait, @links) = (0, 0);
my $calm_since;                # when the last step of the drill had healed
my $suffering;                 # the drill has killed or frozen this node's daemons
my (%down_since, %down);       # by "LINK:NODE", the paths that totemd calls down, and those that have stayed so

sub spawn {
    my ($name) = @_;
    pipe my $reader, my $writer or die "pipe: $!\n";
    $pid{$name} = fork // die "fork: $!\n";
    if (!$pid{$name}) {
        open STDIN, '<', '/dev/null' and open STDOUT, '>&', $writer and open STDERR, '>&', $writer and exec @{$command{$name}};
        die "$name: $!\n";
    }
    $source{$reader} = $name;
    $inputs->add($reader);
}

# Each of these lines covers the whole trial so far.
sub record_sum { record('SUM', $writes, $lost, $longest_pause, $longest_wait, join(',', sort keys %down) || '-', @links) }

sub finish {
    my ($why, $linger) = @_;
    record_sum(), record('END', $why) if !$ended;
    $ended //= $why;
    $deadline = now() + ($linger // 0);
}

# The first line beyond an hour's share says so.
sub within_share {
    my ($kind) = @_;
    my $hour = int((time - $^T) / 3600);
    my $count = ++$spent{$kind, $hour};
    record('MUTED', $kind) if $count == $lines_an_hour{$kind} + 1;
    return $count <= $lines_an_hour{$kind};
}
sub event { record('EVENT', @_) if $watching && within_share('event') }

sub on_command {
    my ($verb, $name, $node) = split ' ', $_[0];
    undef $calm_since if defined $node;
    if ($verb eq 'suffer') {
        $suffering = 1;
        kill $name eq 'killed' ? 'KILL' : 'STOP', @pid{@daemons};
        waitpid delete $pid{$_}, 0 for $name eq 'killed' ? @daemons : ();
        %members = () if $name eq 'killed';
    } elsif ($verb eq 'observe') {
        $step = {name => $name, node => $node, since => now(), waited => 0, writes => 0};
    } elsif ($verb eq 'heal') {
        $pid{$_} ? kill 'CONT', $pid{$_} : spawn($_) for @daemons;
        ($healing, $healing_since, $suffering) = ($name, now(), 0);
    } elsif ($verb eq 'watch') {
        open my $flag, '>', "$root/watching" or die "$root/watching: $!\n";
        ($watching, $deadline, $last_round) = (1, now() + $name, now());
        record_sum(), record('WATCH', $name);
    }
    record('STEP', $name, $node) if defined $node;
}

sub on_round {
    my ($began, $waited) = @_;
    ($last_round, $stalled) = (now(), 0);
    $longest_wait = max $longest_wait, $waited if $calm_since && now() - $waited >= $calm_since;
    if ($step && $step->{name} ne 'alone') {
        $step->{waited} = $waited if $waited > $step->{waited};
        return if $members{$step->{node}} || $began < $members_since;
        record('RESULT', $step->{name}, $step->{waited});
        undef $step;
    } elsif ($healing && keys %members == $size && $began > $members_since && $began > $healing_since) {
        return if $healing eq 'start' && now() < $members_since + $SETTLED + 2;    # a dead link shows by then
        record('WHOLE', $healing);
        ($healing, $calm_since) = (undef, now());
    }
}

sub on_pause {
    my ($node, $seconds) = @_;
    $longest_pause = max $longest_pause, $seconds if $node == $id;
    event('paused', $seconds, $node);
}

# Only totemd sees the ring's own ports. A node that is silent on all links tells nothing about one of them.
sub on_path {
    my ($path, $state, $reason) = @_;
    delete $down{$path} if $state ne 'down';
    return $down_since{$path} //= now() if $state eq 'down' && $reason !~ /not heard on any network/;
    delete $down_since{$path};
}

sub check_paths {
    for my $path (grep { !$down{$_} } keys %down_since) {
        $down_since{$path} = now() if $suffering || !$members{$path =~ s/.*://r};
        $down{$path} = 1 if now() >= $down_since{$path} + $SETTLED;
    }
}

sub on_line {
    my ($name, $line) = @_;
    return on_command($line) if $name eq 'command';
    if ($name eq 'writer') {
        return on_round($1, $2) if $line =~ /^round (\S+) (\S+)/;
        if ($line =~ /^renamed (\S+)/) {
            $step->{writes}++ if $step && $1 > $step->{since};
            return $writes++;
        }
        if ($line =~ /^lost (\d+)/) {
            $next_sum = now() if !$lost;
            return $lost += $1;
        }
    } elsif ($name eq 'prober') {
        my ($word, @rest) = split ' ', $line;
        return on_pause(@rest) if $word eq 'paused';
        return event('silent', reverse @rest) if $word eq 'silent';
        return ($longest_pause, @links) = (max($longest_pause, $rest[0]), @rest[1 .. $#rest]) if $word eq 'figures';
    } elsif ($name eq 'totemd') {
        ($members_since, %members) = (now(), map { $_ => 1 } split ' ', $1) if $line =~ /\] Members\[\d+\]: ([\d ]+)/;
        undef $inquorate_since if $line =~ /within the primary component/;
        $inquorate_since = now(), event('inquorate') if $line =~ /within the non-primary component/;
        event('dropped', $1) if $line =~ /Failed to receive the leave message. failed: ([\d ]+)/;
        event('down', sort keys %down) if %down && $line =~ /Failed to receive the leave|non-primary component/;
        on_pause($id, $1 / 1000) if $line =~ /was not scheduled for \d+ to (\d+) ms/ && $watching;
        on_path("$2:$1", "$3", "$4") if $line =~ /Path to node (\d+) on network (\d) is (\w+)(.*)/;
    }
    print "$name: ", substr($line, 0, 300), "\n" if within_share('log');
}

sub read_inputs {
    my ($seconds) = @_;
    for my $input ($inputs->can_read($seconds)) {
        my $name = $source{$input} // 'command';
        $unread{$input} //= '';
        if (!sysread $input, $unread{$input}, 65536, length $unread{$input}) {
            $inputs->remove($input);
            delete $unread{$input};
            finish('abandoned') if $name eq 'command' && !$watching;
            next;
        }
        $ended or on_line($name, "$1") while $unread{$input} =~ s/^(.*)\n//;
    }
}

sub disk_is_short {
    my ($free) = `df -m --output=avail $root` =~ /(\d+)/;
    my ($used) = `du -smc $root/var $root/run 2>/dev/null` =~ /(\d+)\s+total/;
    return $free < 1024 || $used > 256;
}

sub check {
    for my $name (grep { waitpid($pid{$_}, POSIX::WNOHANG) > 0 } keys %pid) {
        read_inputs(0);
        record('CRASH', $name);
        finish('crashed');
    }
    if ($step && $step->{name} eq 'alone' && ($step->{writes} || now() > ($inquorate_since // now()) + $ALONE)) {
        record('RESULT', 'alone', $step->{writes});
        undef $step;
    }
    check_paths();
    $stalled = 1, event('stalled') if $watching && !$stalled && now() > $last_round + $HA_RESETS;
    return if $ended || now() < $next_sum;
    $next_sum = now() + 60;
    record_sum();
    finish('disk') if disk_is_short();
}

# At a shutdown the daemons leave the ring as installed ones would, so that the other nodes need not wait for this one.
sub stop_daemons {
    kill 'KILL', $pid{writer};
    for my $pid (grep { defined } @pid{reverse @daemons}) {
        kill $_, $pid for 'TERM', 'CONT';
        my $until = now() + 2;
        read_inputs(0.05) until waitpid($pid, POSIX::WNOHANG) || now() > $until;
    }
}

$| = 1;
%ENV = (PATH => '/usr/bin', LD_LIBRARY_PATH => "$root/lib");
open my $plan, '<', "$root/plan" or die "$root/plan: $!\n";
chomp(my @plan = <$plan>);
$size = () = (split ' ', $plan[0])[2] =~ /\d+/g;
my ($probe_port) = map { /^SETUP \d+ (\d+)/ } @plan;
$command{prober} = ['perl', "$root/prober.pl", $run, $id, $probe_port];
record($_) for @plan, "HOST $id @facts";
$SIG{USR1} = sub { finish('stopped', $LINGER) };
$SIG{TERM} = sub { finish('interrupted') };
spawn($_) for keys %command;
until ($ended && now() >= $deadline) {
    read_inputs(0.5);
    check() if !$ended;
    finish($watching ? 'expired' : 'abandoned', $watching && $LINGER) if !$ended && now() >= $deadline;
}
stop_daemons() if $ended eq 'interrupted';
