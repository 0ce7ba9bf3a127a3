# report.pl FILE...: prints the report of a trial from each node's `journal_lines`. Its exit status is 0 if the trial passed.
#
# It prints only its own words, numbers, and a few facts of the hardware. So the report holds no name, address or key.
# To advise a token, it runs `totem-sim plan` with $PLAN_OPTIONS, which may name the cluster's corosync.conf.
use strict;
use warnings;
use List::Util qw(any first max min sum0 uniq);
use POSIX ();

my $MOMENT = 30;       # seconds; events that are closer belong together
my $NOTICED = 5;       # seconds after a pause within which the drop that it has caused is logged
my $ROWS = 40;
my $HA_RESETS = 60;    # seconds without a write
my $SHUTDOWN = 300;    # seconds; a shutdown that begins this near to the end of a node's part has caused it
my %ending = (
    interrupted => 'left the trial early, without an orderly reboot. A node does not rejoin',
    abandoned   => 'ended the trial, since the drill was not led to its end',
    disk        => 'ended the trial, since its disk was nearly full, or the trial had grown too large',
    crashed     => 'ended the trial after a crash',
);
my @faults;

sub counted { my ($count, $what) = @_; "$count $what" . ($count == 1 ? '' : 's') }
sub numbers { uniq sort { $a <=> $b } @_ }
sub nodes { my @ids = numbers(@_); (@ids == 1 ? 'node ' : 'nodes ') . join ', ', @ids }
sub grouped { scalar reverse join ',', unpack '(A3)*', reverse $_[0] }

sub duration {
    my ($seconds) = @_;
    my $unit = first { $seconds >= 2 * $_->[0] } [86400, 'day'], [3600, 'hour'], [60, 'minute'];
    return $unit ? counted(int($seconds / $unit->[0] + 0.1), $unit->[1]) : counted(int $seconds, 'second');
}

# By the first word of a line, the words of the last such line. Steps are keyed as in "RESULT killed".
sub read_node {
    my ($path) = @_;
    my %node = (events => [], shutdowns => []);
    open my $file, '<', $path or die "$path: $!\n";
    while (<$file>) {
        my ($time, $source, $word, @rest) = split;
        if ($source eq 'corosync') {
            push @{$node{events}}, [$time, 'corosync', $word, @rest];
        } elsif ($source eq 'shutdown') {
            push @{$node{shutdowns}}, $time;
        } elsif ($source =~ /^@(\d+)$/) {
            @node{qw(run last)} = ($1, $time);
            $node{first} //= $time;
            $time -= $HA_RESETS if "$word @rest" eq 'EVENT stalled';    # it belongs to the moment at which it began
            $time -= $rest[1] if "$word @rest" =~ /^EVENT (paused|silent) ./;
            push @{$node{events}}, [$time, 'trial', @rest] if $word eq 'EVENT';
            $word .= ' ' . shift @rest if $word =~ /^(STEP|RESULT|WHOLE|MUTED)$/;
            $node{$word} = \@rest;
        } else {
            $node{$source} = $time;
        }
    }
    return \%node;
}

my @read = grep { $_->{BEGIN} && $_->{HOST} } map { read_node($_) } @ARGV;
@read or print("Failed: no node's journal has the beginning of a trial.\n"), exit 1;
my $run = max map { $_->{run} } @read;
my %node = map { $_->{HOST}[0] => $_ } grep { $_->{run} == $run } @read;
my @nodes = @node{numbers(keys %node)};
my ($version, $ids, $links, $transport, $second_vote) = @{$nodes[0]{BEGIN}};
my @ids = numbers(split /,/, $ids);
my $began = min map { $_->{first} } @nodes;
my ($port, $probe_port, $token) = @{$nodes[0]{SETUP} // []};
my $beside = any { $_->{HOST}[5] ne 'none' } @nodes;
my %votes = map { $_ => 1 } @ids;
$votes{$ids =~ s/,.*//r}++ if $second_vote eq 'yes';

sub day_and_time {
    my ($time) = @_;
    my $midnight = POSIX::mktime(0, 0, 0, (localtime $began)[3 .. 5]);
    return 'day ' . (1 + int(($time - $midnight) / 86400)) . POSIX::strftime(' %H:%M', localtime $time);
}

sub has_left { my ($id, $time) = @_; $node{$id} && $node{$id}{left} && $node{$id}{last} <= $time }
sub too_few_are_left { my ($time) = @_; 2 * sum0(map { $votes{$_} } grep { !has_left($_, $time) } @ids) <= sum0 values %votes }

# A pause belongs to the node that paused, whichever node has measured it.
sub events_of {
    my ($node) = @_;
    my $until = $node->{running} && !$node->{END} ? $node->{running} + $MOMENT : $node->{last};
    return map { [$_->[2] eq 'paused' && $_->[4] || $node->{HOST}[0], @$_] } grep { $_->[0] <= $until } @{$node->{events}};
}
my @events = map { events_of($_) } @nodes;    # each is [node, time, stack, kind, words...]

sub print_head {
    my $running = any { $_->{running} && !$_->{END} } @nodes;
    printf "Quorate %s, %s, %s on %s, %s%s\n", $version, counted(scalar @ids, 'node'), counted($links, 'link'), $transport,
        duration(max map { ($_->{END} ? $_->{last} : $_->{running} // $_->{last}) - $_->{first} } @nodes), $running ? ' so far' : '';
    print for uniq map {
        my (undef, $kernel, $virtual, $filesystem, $drivers) = @{$_->{HOST}};
        sprintf "Linux %s, %s, %s, network driver %s\n", $kernel, $virtual eq 'none' ? 'no hypervisor' : "under $virtual",
            $filesystem, $drivers eq 'none' ? 'unknown' : $drivers =~ s/,/ and /gr;
    } @nodes;
    my ($writes, $lost) = map { my $at = $_; sum0 map { $_->{SUM}[$at] // 0 } @nodes } 0, 1;
    printf "Acknowledged writes: %s. Lost: %s. Crashes: %d.\n", grouped($writes), grouped($lost), scalar grep { $_->{CRASH} } @nodes;
    push @faults, 'Acknowledged writes were lost.' if $lost;
}

sub judge_node {
    my ($id) = @_;
    my $node = $node{$id} or return push @faults, "Node $id has no data: it was not reached, or its journal lacks this trial.";
    my $end = $node->{END} ? $node->{END}[0] : $node->{running} ? 'running' : 'interrupted';
    $node->{left} = $ending{$end};
    $node->{rebooted} = $node->{END} && $end =~ /interrupted|abandoned/
        && any { abs($_ - $node->{last}) <= $SHUTDOWN } @{$node->{shutdowns}};
    push @faults, "On node $id, $node->{CRASH}[0] crashed." if $node->{CRASH};
    push @faults, "Node $id $ending{$end}." if $ending{$end} && !$node->{CRASH} && !$node->{rebooted};
    push @faults, "Node $id has logged nothing for minutes." if $end eq 'running' && $node->{running} > $node->{last} + 180;
    push @faults, "On node $id, the journal could not be read to its end." if !defined $node->{complete};
    push @faults, "On node $id, corosync does not log its notices to the journal. See to_syslog in corosync.conf."
        if $node->{HOST}[5] eq 'silent';
    push @faults, "Node $id had too many events to record them all." if $node->{'MUTED event'};
}

sub print_step {
    my ($name) = @_;
    my $witness = first { $_->{"STEP $name"} } @nodes or return;
    my $id = $witness->{"STEP $name"}[0];
    my @observers = grep { ($_->{HOST}[0] == $id) == ($name eq 'alone') } @nodes;
    my @results = map { @{$_->{"RESULT $name"} // []} } @observers;
    my $complete = @results && @results == @observers;
    my $text = $name ne 'alone' ? ($complete ? sprintf 'the others waited %.1f s', max @results : 'the others were not seen to write')
        : !$complete ? 'it was not seen to lose quorum' : $results[0] ? 'IT WROTE' : 'it did not write';
    my @apart = map { $_->{HOST}[0] } grep { !$_->{"WHOLE $name"} } @nodes;
    $text .= ', but ' . nodes(@apart) . ' did not write in a whole cluster afterwards' if $complete && @apart;
    printf "%-14s %s\n", "Node $id $name:", $text;
    return $complete && !@apart && !($name eq 'alone' && $results[0]);
}

sub print_drill {
    push @faults, 'The drill did not pass.' if 3 > grep { print_step($_) } qw(killed frozen alone);
    return if $second_vote ne 'yes';
    print "One node had a second vote, in place of a quorum device. A real failover can take longer.\n";
    my $forecast = first { $_ } map { $_->{FORECAST} } @nodes or return;
    printf "With your corosync.conf, a dead node stops writes: on corosync %s, on totemd %s.\n", split /;/, "@$forecast";
}

sub figure { my ($value) = @_; $value >= 100 ? sprintf('%.0f', $value) : 0 + sprintf('%.2g', $value) }

# By link, what each node has measured on it: see `figures` in prober.pl.
sub measured_links {
    my %links;
    for my $node (@nodes) {
        my (undef, undef, undef, undef, undef, @figures) = @{$node->{SUM} // []};
        for (@figures) {
            my %seen = (id => $node->{HOST}[0]);
            (my $link, @seen{qw(rounds lost worst_loss worst_loss_node trip worst_trip worst_trip_node)}) = split /:/;
            push @{$links{$link}}, \%seen;
        }
    }
    return %links;
}
my %measured = measured_links();

sub typical_trip {
    my @trips = sort { $a <=> $b } grep { $_ > 0 } map { $_->{trip} } @{$measured{$_[0]}};
    return $trips[@trips / 2];
}

sub typical_and_worst {
    my ($link, $what, $typical, $unit) = @_;
    my ($worst) = sort { $b->{$what} <=> $a->{$what} } @{$measured{$link}};
    return sprintf '%s %s, at worst %s %s%s', figure($typical), $unit, figure(max $typical, $worst->{$what}), $unit,
        $worst->{$what} > $typical && @ids > 2 ? ' (' . nodes(@$worst{'id', "${what}_node"}) . ')' : '';
}

# By link, the pairs of nodes between which totemd calls it down.
sub dead_links {
    my %ends;
    for my $node (@nodes) {
        /(\d):(\d+)/ and push @{$ends{$1}}, join ' and ', numbers($node->{HOST}[0], $2) for split /,/, $node->{SUM}[4] // '';
    }
    return %ends;
}
my %dead = dead_links();

sub print_links {
    my %heard;
    for my $link (numbers(keys %measured)) {
        my ($rounds, $lost) = map { my $what = $_; sum0 map { $_->{$what} } @{$measured{$link}} } qw(rounds lost);
        my $trip = typical_trip($link);
        $heard{$_->{id}} += $_->{rounds} for @{$measured{$link}};
        print("Link $link: not measured\n"), next if !$rounds;
        printf "Link %d: %s; loss %s%s\n", $link,
            $trip ? 'round trip ' . typical_and_worst($link, 'worst_trip', $trip, 'ms') : 'no round trip',
            typical_and_worst($link, 'worst_loss', 100 * $lost / $rounds, '%'), $dead{$link} ? '; but down for the ring' : '';
    }
    my @deaf = grep { !$heard{$_} && $node{$_}{'WHOLE start'} } keys %heard;
    printf "No probe has reached %s. To measure the links, admit UDP port %d.\n", nodes(@deaf), $probe_port if @deaf;
}

sub print_nodes {
    for my $node (grep { defined $_->{SUM}[3] } @nodes) {
        my ($id, $pause, $wait) = ($node->{HOST}[0], @{$node->{SUM}}[2, 3]);
        $pause = max $pause, map { $_->[4] // 0 } grep { $_->[0] == $id && $_->[3] eq 'paused' } @events;
        printf "Node %d: longest pause %.1f s, longest wait for a write %s s\n", $id, $pause,
            $node->{stalled} && $wait < $HA_RESETS ? "over $HA_RESETS" : $wait >= 0.1 ? sprintf('%.1f', $wait) : 'under 0.1';
    }
}

sub print_reboots {
    my @rebooted = sort { $a->{last} <=> $b->{last} } grep { $_->{rebooted} } @nodes;
    printf "Node %d was rebooted or shut down on %s, which ended its part%s.\n", $_->{HOST}[0], day_and_time($_->{last}),
        $_->{'WHOLE alone'} ? '' : ' and the drill. Start the trial again' for @rebooted;
    for my $time (map { $_->{last} } grep { $_->{WATCH} } @rebooted) {
        my $what = too_few_are_left($time) ? 'too few nodes were left for quorum, so no more writes were tested'
            : 1 == grep({ !has_left($_, $time) } @ids) ? 'one node was alone, so no ring was tested' : next;
        return printf "From %s on, %s. To go on, stop the trial and start another.\n", day_and_time($time), $what;
    }
}

sub print_dead_links {
    printf "Link %d is down between nodes %s. Check that network, and that no firewall drops UDP port %d.\n",
        $_, join(', ', uniq sort @{$dead{$_}}), $port + $_ for numbers(keys %dead);
}

# The longest time for which a node stood still, if a higher token would have kept it. A node that was cut off counts too,
# but only if corosync has ridden that out, and the trial had all its links.
sub stall_in {
    my ($moment) = @_;
    my @losses = map { $_->[1] } grep { "@$_[2, 3]" =~ /^trial (dropped|inquorate)/ } @$moment;
    my @pauses = grep {
        my (undef, $from, undef, $kind, $seconds) = @$_;
        $kind eq 'paused' && $seconds && any { $_ >= $from && $_ <= $from + $seconds + $NOTICED } @losses;
    } @$moment;
    my @silences = !$beside || (any { $_->[3] eq 'down' } @$moment) ? ()
        : grep { $_->[3] eq 'silent' && $_->[1] >= $moment->[0][1] - $MOMENT && $_->[1] <= $moment->[-1][1] } @events;
    return max 0, map { $_->[4] // 0 } @pauses, @silences;
}

# The JSON of `totem-sim plan`, or nothing. Its errors can hold names, so they stay on the standard error.
sub plan {
    my ($pause, @more) = @_;
    my @options = split ' ', $ENV{PLAN_OPTIONS} // '';
    push @options, '--nodes', scalar @ids, $second_vote eq 'yes' ? '--device' : () if !any { $_ eq '--config' } @options;
    my $trip = max 0, map { typical_trip($_) // 0 } keys %measured;
    push @options, '--round-trip', POSIX::ceil(1000 * $trip) . 'us' if $trip;
    open my $answer, '-|', qw(timeout 300 totem-sim plan --json --jobs 1 --files-follow-quorum yes --pause), "${pause}s",
        @options, @more or return '';
    return join '', <$answer>;
}

# Nothing if the trial's token already outlasts the pause. The failover is that with the new token alone, since the
# other options that plan recommends are not needed to keep a node.
sub token_advice {
    my ($pause) = @_;
    my ($needed) = plan($pause) =~ /"set": \{[^}]*"token": (\d+)/;
    return if $needed && $needed <= $token;
    my ($failover, $fits) = !$needed ? ()
        : plan($pause, '--token', "${needed}ms") =~ /"present": \{.*?"failover_s": ([\d.]+|null).*?"fits_watchdog": (\w+)/s;
    return "Raise token before you move. totem-sim did not answer here; 'totem-sim plan --pause ${pause}s' names the value." if !$fits;
    my $advice = "Raise token to $needed or more in corosync.conf before you move, to outlast $pause s.";
    return "$advice With any token, your cluster has no failover." if $failover eq 'null';
    return sprintf '%s With %d, a dead node stops writes for about %.1f s.', $advice, $needed, $failover if $fits eq 'true';
    return sprintf "Find out why a node stood still for %s s. The token that outlasts that, %d, would let a dead node stop writes "
        . "for %.1f s, which is too long for HA.", $pause, $needed, $failover;
}

sub print_advice {
    my @early = @_ or return;
    my $say = sub {
        my ($count, $advice) = @_;
        printf "The trial lost a node or its quorum %s%s. %s\n", counted($count, 'time'), $beside ? ' when corosync did not' : '', $advice;
    };
    return $say->(scalar @early, 'Raise token before you move. The trial ran at normal priority.') if !$token;    # begun by 0.12.0
    my @stalls = grep { $_ } map { $_->{stall} } @early;
    my ($advice) = @stalls ? token_advice(POSIX::ceil(10 * max @stalls) / 10) : ();
    $say->(scalar @stalls, "$advice The trial ran at normal priority.") if $advice;
    my @others = grep { !$advice || !$_->{stall} } @early or return;
    my @down = numbers(map { @{$_->{down}} } @others);
    $say->(scalar @others, 'No pause explains that, so leave token alone and check the links.'
        . join '', map { " Link $_ was down then." } @down);
}

# A node that is cut off drops all others, so only those that kept their quorum are believed.
# The loss of a node that has left the trial is not blamed on the timers. But the others must write again, if they can have quorum.
sub describe {
    my ($moment, $stack) = @_;
    my %by = map { $_ => {} } qw(late inquorate dropped paused stalled left);
    for (grep { $_->[2] eq $stack } @$moment) {
        my ($id, undef, undef, $kind, @others) = @$_;
        push @{$by{$kind}{$id}}, @others;
    }
    my @dropped = numbers(map { $by{inquorate}{$_} ? () : @{$by{dropped}{$_}} } keys %{$by{dropped}});
    my %gone = map { $_ => 1 } keys %{$by{left}}, map {
        my (undef, $time, undef, undef, @others) = @$_;
        grep { !$node{$_} || has_left($_, $time) } @others;
    } grep { $stack eq 'trial' && "@$_[2, 3]" eq 'trial dropped' } @$moment;
    my @texts = map { $gone{$_} ? "node $_ left" : $_ > 65535 ? 'dropped a node'    # corosync has made that id from an address
        : "dropped node $_" . ($by{paused}{$_} ? ', which had paused' : '') } numbers(@dropped, keys %gone);
    delete @{$by{$_}}{@dropped} for qw(inquorate paused);
    push @texts, 'no quorum on ' . nodes(keys %{$by{inquorate}}) if %{$by{inquorate}};
    push @texts, 'no write for 60 s on ' . nodes(keys %{$by{stalled}}) if %{$by{stalled}};
    my $harmed = !too_few_are_left($moment->[-1][1]) && (%gone ? any { !$gone{$_} } @dropped : @texts);
    for my $id (map { $_->[0] } grep { $_->[2] eq $stack && $_->[3] eq 'stalled' && !too_few_are_left($_->[1] + $HA_RESETS) } @$moment) {
        next if any { !$node{$_} } keys %gone;    # that node's lack of data is the fault
        $node{$id}{stalled} = 1;
        push @faults, "Node $id could not write for 60 s, after which HA resets a node.";
    }
    push @texts, nodes(keys %{$by{paused}}) . ' paused' if %{$by{paused}};
    push @texts, 'late token' if %{$by{late}} && !@texts;
    return {text => join('; ', @texts) || '-', harmed => $harmed, stall => stall_in($moment),
        down => [map { /^(\d):/ } map { @$_[4 .. $#$_] } grep { $_->[3] eq 'down' } @$moment]};
}

# For each moment: its time, and what corosync and the trial did. A reboot begins a new one, so it excuses nothing earlier.
sub judge_moments {
    my ($busy_until, @moments) = (0);
    my @reboots = map { [$_->{HOST}[0], $_->{last}, 'trial', 'left'] } grep { $_->{rebooted} && $_->{WATCH} } @nodes;
    for my $stall (grep { $_->[3] eq 'stalled' } @events) {    # the last write was some seconds before the reboot that caused it
        $stall->[1] = max $stall->[1], grep { $_ <= $stall->[1] + $MOMENT } map { $_->[1] } @reboots;
    }
    for my $event (sort { $a->[1] <=> $b->[1] } @reboots, grep { $_->[3] ne 'silent' } @events) {
        push @moments, [] if $event->[3] eq 'left' || $event->[1] > $busy_until + $MOMENT;
        $busy_until = max $busy_until, $event->[1] + ($event->[3] eq 'paused' && $event->[4] || 0);
        push @{$moments[-1]}, $event;
    }
    return map { [$_->[0][1], describe($_, 'corosync'), describe($_, 'trial')] } @moments;
}

sub print_moments {
    my @rows = @_;
    my @shown = @rows > $ROWS ? grep { $_->[1]{harmed} || $_->[2]{harmed} } @rows : @rows;
    splice @shown, $ROWS if @shown > $ROWS;
    my $width = max 12, map { length $_->[1]{text} } @shown;
    printf "\n%-13s %-*s  %s\n", '', $width, 'corosync', 'trial' if @shown;
    printf "%-13s %-*s  %s\n", day_and_time($_->[0]), $width, $_->[1]{text}, $_->[2]{text} for @shown;
    print 'and ', counted(@rows - @shown, 'further moment'), "\n" if @rows > @shown;
    print "\n";
    print "Outside the drill, the journals show no dropped node and no late token.\n" if !@rows;
    print_advice(map { $_->[2] } grep { $_->[2]{harmed} && !$_->[1]{harmed} } @rows);
}

sub passed {
    my $shown = 'write was lost, no daemon crashed, and the drill went as it should';
    my @down = numbers(keys %dead) or return "Passed: no $shown.\n";
    my $which = @down == 1 ? "link @down is" : 'links ' . join(', ', @down) . ' are';
    return "Passed, but $which down. Mend that before you move. No $shown.\n";
}

judge_node($_) for @ids;
print_head();
print_drill();
my @rows = judge_moments();
print_links();
print_nodes();
print_moments(@rows);
print_dead_links();
print_reboots();
print @faults ? map { "Failed: $_\n" } uniq @faults : passed();
exit(@faults ? 1 : 0);
