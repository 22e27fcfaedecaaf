using System.Diagnostics.Metrics;
using System.Text.Json;
using ActorQuorum.Node.Instances;
using ActorQuorum.Voting.Actors;
using ActorQuorum.Voting.Discovery;

namespace ActorQuorum.Voting;

/// <summary>
/// Publishes the metrics of a node in the broadcast election: its role, its epoch, its peers and its discovery traffic. They are listed in
/// docs/reference/metrics.md.
/// </summary>
internal sealed class VotingInstruments : IDisposable
{
    private readonly Meter _meter;

    public VotingInstruments(object scope, VotingView view, DiscoveryCounters counters)
    {
        _meter = RaftInstruments.CreateMeter(RaftInstruments.MeterName, scope, view.Status.Name);
        Gauge(
            "actorquorum.voting.master", "{node}", "1 while this node is the master. The sum over all nodes should be 1.",
            () => view.Status.Role == VotingRole.Master ? 1 : 0);
        Gauge("actorquorum.voting.epoch", "{epoch}", "The epoch that this node accepted last.", () => view.Status.Epoch);
        Gauge("actorquorum.voting.connected", "{node}", "Other nodes that this node is connected with.", () => view.Status.Connected.Count);
        Gauge(
            "actorquorum.voting.lost", "{node}", "Nodes that disappeared without notice and have not returned.",
            () => view.Status.Lost.Count);
        Counter("actorquorum.voting.changes", "{change}", "Changes of this node's role, master or epoch.", () => view.Changes);
        Counter("actorquorum.discovery.announcements", "{datagram}", "Broadcasts in which this node announced itself.",
            () => counters.Sent);
        Counter("actorquorum.discovery.dropped", "{datagram}", "Broadcasts that this node could not handle in time.",
            () => counters.Dropped);
        _meter.CreateObservableCounter(
            "actorquorum.discovery.datagrams", () => MeasureDatagrams(counters), "{datagram}",
            "Broadcasts received: taken, own, other-cluster, other-version, too-large, malformed, "
            + "or unreachable (the sender listens only on its own machine). Tags: verdict.");
    }

    public void Dispose() => _meter.Dispose();

    private static IEnumerable<Measurement<long>> MeasureDatagrams(DiscoveryCounters counters) =>
        Enum.GetValues<AnnouncementVerdict>().Select(verdict => RaftInstruments.Measure(
            counters.Received(verdict), "verdict", JsonNamingPolicy.KebabCaseLower.ConvertName(verdict.ToString())));

    private void Gauge(string name, string unit, string text, Func<long> value) => _meter.CreateObservableGauge(name, value, unit, text);

    private void Counter(string name, string unit, string text, Func<long> value) =>
        _meter.CreateObservableCounter(name, value, unit, text);
}
