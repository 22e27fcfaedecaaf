using ActorQuorum.TestKit.Network;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>
/// Obsolete overloads of <see cref="SimulatedCluster"/> methods, which keep existing tests compiling if they pass <c>patienceSeconds</c> by
/// name or use a rule for <see cref="MessageOnTheWay"/>. They are extension methods, so the compiler prefers the cluster's own methods for
/// all other calls.
/// </summary>
public static class FormerClusterParameters
{
    private const string RenamedArgumentMessage = "Rename the argument patienceSeconds to timeoutSeconds.";
    private const string RenamedRuleMessage = "Use a rule for MessageInTransit.";

    [Obsolete(RenamedArgumentMessage, DiagnosticId = Obsoletion.Id)]
    public static SimulatedRequest Put(
        this SimulatedCluster cluster, SimulatedNode node, string key, string value, double patienceSeconds) =>
        cluster.Put(node, key, value, timeoutSeconds: patienceSeconds);

    [Obsolete(RenamedArgumentMessage, DiagnosticId = Obsoletion.Id)]
    public static SimulatedRequest Get(
        this SimulatedCluster cluster, SimulatedNode node, string key, Consistency consistency = Consistency.Linearizable,
        double patienceSeconds = 5) => cluster.Get(node, key, consistency, timeoutSeconds: patienceSeconds);

    [Obsolete(RenamedArgumentMessage, DiagnosticId = Obsoletion.Id)]
    public static SimulatedRequest Delete(this SimulatedCluster cluster, SimulatedNode node, string key, double patienceSeconds) =>
        cluster.Delete(node, key, timeoutSeconds: patienceSeconds);

    [Obsolete(RenamedArgumentMessage, DiagnosticId = Obsoletion.Id)]
    public static SimulatedRequest CompareAndSet(
        this SimulatedCluster cluster, SimulatedNode node, string key, string? expected, string value, double patienceSeconds) =>
        cluster.CompareAndSet(node, key, expected, value, timeoutSeconds: patienceSeconds);

    [Obsolete(RenamedArgumentMessage, DiagnosticId = Obsoletion.Id)]
    public static SimulatedRequest Compact(this SimulatedCluster cluster, SimulatedNode node, long revision, double patienceSeconds) =>
        cluster.Compact(node, revision, timeoutSeconds: patienceSeconds);

    [Obsolete(RenamedArgumentMessage, DiagnosticId = Obsoletion.Id)]
    public static SimulatedRequest Enqueue(
        this SimulatedCluster cluster, SimulatedNode node, string processor, Bytes payload, double patienceSeconds) =>
        cluster.Enqueue(node, processor, payload, timeoutSeconds: patienceSeconds);

    [Obsolete(RenamedRuleMessage, DiagnosticId = Obsoletion.Id)]
    public static void Drop(this SimulatedCluster cluster, Func<MessageOnTheWay, bool>? rule) => cluster.Drop(Convert(rule));

    [Obsolete(RenamedRuleMessage, DiagnosticId = Obsoletion.Id)]
    public static void Duplicate(this SimulatedCluster cluster, Func<MessageOnTheWay, bool>? rule) => cluster.Duplicate(Convert(rule));

    [Obsolete(RenamedRuleMessage, DiagnosticId = Obsoletion.Id)]
    public static void Delay(this SimulatedCluster cluster, Func<MessageOnTheWay, TimeSpan>? rule) => cluster.Delay(Convert(rule));

    private static Func<MessageInTransit, T>? Convert<T>(Func<MessageOnTheWay, T>? rule) => rule is null ? null : message => rule(message);
}
