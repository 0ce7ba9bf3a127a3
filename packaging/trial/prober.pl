# prober.pl RUN ID PORT: measures the links and this node's pauses, and tells the supervisor.
#
# Each round sends a numbered probe to every other node on every link. A probe returns the time of the last one from that
# node, plus how long it was held here. Arrivals have the kernel's time, so a busy or frozen node lengthens no round trip.
# A round counts as lost on a link only once later rounds have arrived on some link, so a node that is off loses none.
use strict;
use warnings;
use IO::Select;
use IO::Socket::IP;
use List::Util qw(first max min sum0);
use POSIX ();
use Socket qw(AI_NUMERICHOST MSG_DONTWAIT SOCK_DGRAM getaddrinfo);

my ($run, $id, $port) = @ARGV;
my $TICK = 0.1;         # seconds; a pause is at most this much shorter than it is measured
my $OVERDUE = 2;        # seconds after which a probe is lost, and a pause or a silence is an event
my $PROBE = 'NnNdd';    # run, node, round, time of sending, returned time
my ($REALTIME, $MONOTONIC, $SIOCGSTAMP) = (0, 1, 0x8906);
my $machine = (POSIX::uname)[4];
my $clock_gettime = {x86_64 => 228, aarch64 => 113, riscv64 => 113, ppc64le => 246}->{$machine}
    or die "the trial cannot run on $machine\n";

my (%link, %peer);    # by number; a peer has a path for each link
my ($interval, $round, $longest_pause, $awake_since) = (0, 0, 0, 0);

sub clock {
    my $time = "\0" x 16;
    syscall($clock_gettime, $_[0] // $MONOTONIC, $time) == 0 or die "clock_gettime: $!\n";
    my ($seconds, $nanoseconds) = unpack 'q2', $time;
    return $seconds + $nanoseconds / 1e9;
}

sub open_links {
    open my $file, '<', '/var/tmp/etc/corosync/corosync.conf' or die "corosync.conf: $!\n";
    my $node;
    while (<$file>) {
        $node = $1 if /^nodeid: (\d+)/;
        my ($number, $address) = /^ring(\d)_addr: (\S+)/ or next;
        if ($node == $id) {
            $link{$number}{socket} = IO::Socket::IP->new(LocalHost => $address, LocalPort => $port, Type => SOCK_DGRAM,
                GetAddrInfoFlags => AI_NUMERICHOST) or die "UDP port $port on link $number: $@\n";
            arrival($link{$number}{socket});    # the first call turns the timestamps on
            next;
        }
        my ($error, $found) = getaddrinfo($address =~ s/%.*//r, $port, {flags => AI_NUMERICHOST, socktype => SOCK_DGRAM});
        die "node $node on link $number: $error\n" if $error;
        $peer{$node}{paths}{$number} = {to => $found->{addr}, rounds => 0, lost => 0};
    }
}

sub arrival {
    my ($socket) = @_;
    my $stamp = "\0" x 16;
    ioctl $socket, $SIOCGSTAMP, $stamp or return clock();
    my ($seconds, $microseconds) = unpack 'q2', $stamp;
    my $age = clock($REALTIME) - $seconds - $microseconds / 1e6;
    return clock() - max 0, $age;
}

sub send_round {
    $round++;
    for my $paths (map { $_->{paths} } values %peer) {
        for my $number (keys %$paths) {
            my ($path, $now) = ($paths->{$number}, clock());
            my $offset = delete $path->{offset};
            send $link{$number}{socket}, pack($PROBE, $run, $id, $round, $now, defined $offset ? $now + $offset : 0),
                MSG_DONTWAIT, $path->{to};    # a probe that cannot be sent is lost
        }
    }
}

sub note_worst {
    my ($link, $what, $value, $node) = @_;
    $link->{$what} = [$value, $node] if !$link->{$what} || $value > $link->{$what}[0];
}

# Two significant digits bound the table. The worst is the highest that lasts for a second.
sub note_round_trip {
    my ($link, $path, $node, $seconds) = @_;
    $link->{trips}{sprintf '%.1e', 1000 * $seconds}++;
    push @{$path->{recent}}, 1000 * $seconds;
    return if @{$path->{recent}} < max 3, 1 / $interval;
    note_worst($link, 'worst_trip', min(@{$path->{recent}}), $node);
    shift @{$path->{recent}};
}

# The worst loss is that of one path in one minute.
sub judge_round {
    my ($node, $judged) = @_;
    my $minute = int 60 / $interval;
    for my $number (keys %link) {
        my ($link, $path) = ($link{$number}, $peer{$node}{paths}{$number});
        my $lost = delete $path->{arrived}{$judged} ? 0 : 1;
        @$path{qw(rounds lost)} = (0, 0) if $path->{rounds} == $minute;
        $_->{rounds}++, $_->{lost} += $lost for $link, $path;
        note_worst($link, 'worst_loss', 100 * $path->{lost} / $minute, $node);
    }
}

# A node that was silent has either paused, and then goes on with its next round, or was cut off. So a pause shows here
# even if that node's own clock has stood still, as a virtual machine's can.
sub on_new_round {
    my ($node, $number, $at) = @_;
    my $peer = $peer{$node};
    my $silence = $at - ($peer->{heard} // $at);
    my $missed = ($number - ($peer->{newest} // $number) - 1) * $interval;
    if (!$peer->{newest} || $peer->{heard} < $awake_since || $missed > $silence + $OVERDUE) {    # this node was absent
        # On a quicker link, the next rounds may have come and gone before this node listened.
        ($peer->{judged}, $_->{arrived}) = ($number + POSIX::ceil(1 / $interval), {}) for values %{$peer->{paths}};
    } elsif ($silence - $missed - $interval >= $OVERDUE) {
        printf "paused %d %.2f\n", $node, $silence - $missed - $interval + $TICK;
    } elsif ($silence >= $OVERDUE) {
        printf "silent %d %.2f\n", $node, $silence;
    }
    @$peer{qw(newest heard)} = ($number, $at);
    judge_round($node, ++$peer->{judged}) while $peer->{judged} < $number - $OVERDUE / $interval;
}

sub receive {
    my ($number) = @_;
    my $link = $link{$number};
    defined recv $link->{socket}, my $probe, 64, MSG_DONTWAIT or return;
    my ($their_run, $node, $their_round, $sent, $returned) = unpack $PROBE, $probe;
    return if !defined $returned || $their_run != $run || !$peer{$node};
    my ($peer, $path, $at) = ($peer{$node}, $peer{$node}{paths}{$number}, arrival($link->{socket}));
    on_new_round($node, $their_round, $at) if $their_round > ($peer->{newest} // 0);
    $path->{arrived}{$their_round} = 1 if $their_round > $peer->{judged};
    $path->{offset} = $sent - $at;
    note_round_trip($link, $path, $node, $at - $returned) if $returned && $at > $returned;
}

# LINK:ROUNDS:LOST:WORST LOSS:ITS NODE:MEDIAN ROUND TRIP:WORST ROUND TRIP:ITS NODE, in percent and milliseconds
sub figures {
    my ($number) = @_;
    my $link = $link{$number};
    my $trips = $link->{trips} // {};
    my $half = sum0(values %$trips) / 2;
    my $median = first { ($half -= $trips->{$_}) <= 0 } sort { $a <=> $b } keys %$trips;
    return sprintf '%d:%d:%d:%.2f:%d:%g:%.3f:%d', $number, $link->{rounds} // 0, $link->{lost} // 0,
        @{$link->{worst_loss} // [0, 0]}, $median // 0, @{$link->{worst_trip} // [0, 0]};
}

$| = 1;
open_links();
$interval = $TICK * POSIX::ceil(keys(%peer) / 2);    # so that a large cluster sends no more
my %number_of = map { $link{$_}{socket} => $_ } keys %link;
my $sockets = IO::Select->new(map { $_->{socket} } values %link);
my $awake = my $next_round = my $next_figures = clock();
while (1) {
    my @readable = $sockets->can_read(min $TICK, max 0, $next_round - clock());
    my $now = clock();
    my $pause = $now - $awake;
    ($awake, $longest_pause) = ($now, max $longest_pause, $pause);
    if ($pause >= $OVERDUE) {
        printf "paused %d %.2f\n", $id, $pause;
        $awake_since = $now;    # the sockets may have overflowed
    }
    receive($number_of{$_}) for @readable;
    next if $now < $next_round;
    send_round();
    $next_round = max $next_round + $interval, $now + $interval / 2;
    next if $now < $next_figures;
    $next_figures = $now + 1;
    printf "figures %.2f %s\n", $longest_pause, join ' ', map { figures($_) } sort keys %link;
}
