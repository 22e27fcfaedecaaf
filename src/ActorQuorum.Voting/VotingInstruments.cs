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
        _meter.CreateObservableGauge<long>(
            "actorquorum.voting.master", () => view.Status.Role == VotingRole.Master ? 1 : 0, "{node}",
            "1 while this node is the master. The sum over all nodes should be 1.");
        _meter.CreateObservableGauge(
            "actorquorum.voting.epoch", () => view.Status.Epoch, "{epoch}", "The epoch that this node accepted last.");
        _meter.CreateObservableGauge<long>(
            "actorquorum.voting.connected", () => view.Status.Connected.Count, "{node}", "Other nodes that this node is connected with.");
        _meter.CreateObservableGauge<long>(
            "actorquorum.voting.lost", () => view.Status.Lost.Count, "{node}",
            "Nodes that disappeared without notice and have not returned.");
        _meter.CreateObservableCounter(
            "actorquorum.voting.changes", () => view.Changes, "{change}", "Changes of this node's role, master or epoch.");
        _meter.CreateObservableCounter(
            "actorquorum.discovery.announcements", () => counters.Sent, "{datagram}", "Broadcasts in which this node announced itself.");
        _meter.CreateObservableCounter(
            "actorquorum.discovery.dropped", () => counters.Dropped, "{datagram}", "Broadcasts that this node could not handle in time.");
        _meter.CreateObservableCounter(
            "actorquorum.discovery.datagrams", () => MeasureDatagrams(counters), "{datagram}",
            "Broadcasts received: taken, own, other-cluster, other-version, too-large, malformed, "
            + "or unreachable (the sender listens only on its own machine). Tags: verdict.");
    }

    public void Dispose() => _meter.Dispose();

    private static IEnumerable<Measurement<long>> MeasureDatagrams(DiscoveryCounters counters) =>
        Enum.GetValues<AnnouncementVerdict>().Select(verdict => RaftInstruments.Measure(
            counters.Received(verdict), "verdict", JsonNamingPolicy.KebabCaseLower.ConvertName(verdict.ToString())));
}
