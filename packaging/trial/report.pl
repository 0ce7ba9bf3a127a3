# report.pl FILE...: prints the report of a trial from each node's `journal_lines`. Its exit status is 0 if the trial passed.
#
# It prints only its own words, numbers, and a few facts of the hardware. So the report holds no name, address or key.
use strict;
use warnings;
use List::Util qw(any first max min sum0 uniq);
use POSIX ();

my $MOMENT = 30;    # seconds; events that are closer belong together
my $ROWS = 40;
my %ending = (
    interrupted => 'left the trial early, as at a reboot. A node does not rejoin',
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
    my %node = (events => []);
    open my $file, '<', $path or die "$path: $!\n";
    while (<$file>) {
        my ($time, $source, $word, @rest) = split;
        if ($source eq 'corosync') {
            push @{$node{events}}, [$time, 'corosync', $word, @rest];
        } elsif ($source =~ /^@(\d+)$/) {
            @node{qw(run last)} = ($1, $time);
            $node{first} //= $time;
            $time -= 60 if "$word @rest" eq 'EVENT stalled';    # it belongs to the moment at which it began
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
    push @faults, "On node $id, $node->{CRASH}[0] crashed." if $node->{CRASH};
    push @faults, "Node $id $ending{$end}." if $ending{$end} && !$node->{CRASH};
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

# A node that is cut off drops all others, so only those that kept their quorum are believed.
# What follows when a node leaves the trial, as at a reboot, is no harm that the trial has done.
sub describe {
    my ($moment, $stack) = @_;
    my %by = map { $_ => {} } qw(late inquorate dropped paused stalled);
    for (grep { $_->[2] eq $stack } @$moment) {
        my ($id, undef, undef, $kind, @others) = @$_;
        push @{$by{$kind}{$id}}, @others;
    }
    my @dropped = numbers(map { $by{inquorate}{$_} ? () : @{$by{dropped}{$_}} } keys %{$by{dropped}});
    my %gone = map { $_ => 1 } grep { !$node{$_} || $node{$_}{left} && $node{$_}{last} < $moment->[-1][1] }
        map { @$_ } $stack eq 'trial' ? values %{$by{dropped}} : ();
    my @texts = map { $gone{$_} ? "node $_ left" : $_ > 65535 ? 'dropped a node'    # corosync has made that id from an address
        : "dropped node $_" . ($by{paused}{$_} ? ', which had paused' : '') } numbers(@dropped, keys %gone);
    delete @{$by{$_}}{@dropped} for qw(inquorate paused);
    push @texts, 'no quorum on ' . nodes(keys %{$by{inquorate}}) if %{$by{inquorate}};
    push @texts, 'no write for 60 s on ' . nodes(keys %{$by{stalled}}) if %{$by{stalled}};
    my $harmed = !%gone && @texts;
    push @faults, "Node $_ could not write for 60 s, after which HA resets a node." for $harmed ? numbers(keys %{$by{stalled}}) : ();
    push @texts, nodes(keys %{$by{paused}}) . ' paused' if %{$by{paused}};
    push @texts, 'late token' if %{$by{late}} && !@texts;
    return {text => join('; ', @texts) || '-', harmed => $harmed};
}

sub print_moments {
    my (@events, @moments);
    for my $node (@nodes) {
        my $until = $node->{running} && !$node->{END} ? $node->{running} + $MOMENT : $node->{last};
        push @events, map { [$node->{HOST}[0], @$_] } grep { $_->[0] <= $until } @{$node->{events}};
    }
    for my $event (sort { $a->[1] <=> $b->[1] } @events) {
        push @moments, [] if !@moments || $event->[1] > $moments[-1][-1][1] + $MOMENT;
        push @{$moments[-1]}, $event;
    }
    my $beside = any { $_->{HOST}[5] ne 'none' } @nodes;
    my @rows = map { [$_->[0][1], describe($_, 'corosync'), describe($_, 'trial')] } @moments;
    my @early = grep { $_->[2]{harmed} && !$_->[1]{harmed} } @rows;
    my @shown = @rows > $ROWS ? grep { $_->[1]{harmed} || $_->[2]{harmed} } @rows : @rows;
    splice @shown, $ROWS if @shown > $ROWS;
    my $width = max 12, map { length $_->[1]{text} } @shown;
    my $midnight = POSIX::mktime(0, 0, 0, (localtime $began)[3 .. 5]);
    printf "\n%-13s %-*s  %s\n", '', $width, 'corosync', 'trial' if @shown;
    printf "%-13s %-*s  %s\n", 'day ' . (1 + int(($_->[0] - $midnight) / 86400)) . POSIX::strftime(' %H:%M', localtime $_->[0]),
        $width, $_->[1]{text}, $_->[2]{text} for @shown;
    print 'and ', counted(@rows - @shown, 'further moment'), "\n" if @rows > @shown;
    print "\n";
    print "Outside the drill, the journals show no dropped node and no late token.\n" if !@rows;
    printf "The trial lost a node or its quorum %s%s. Raise token before you move. The trial ran at normal priority.\n",
        counted(scalar @early, 'time'), $beside ? ' when corosync did not' : '' if @early;
}

judge_node($_) for @ids;
print_head();
print_drill();
print_moments();
print @faults ? map { "Failed: $_\n" } uniq @faults : "Passed: no write was lost, no daemon crashed, and the drill went as it should.\n";
exit(@faults ? 1 : 0);
