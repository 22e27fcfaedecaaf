using System.Runtime.CompilerServices;
using ActorQuorum.Core;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using ActorQuorum.TestKit;
using static ActorQuorum.TestKit.Programs.EventLedger;

namespace ActorQuorum.Proofs.JournalOperators;

/// <summary>
/// The fake network of <see cref="JournalOperatorRun"/>, which maps addresses to <see cref="FakeCluster"/> instances. It delays every
/// request, and while faults are enabled it adds occasional long delays and loses some responses to writes.
/// </summary>
internal sealed class FakeClusterNetwork(SplitMix64 random)
{
    private static readonly TimeSpan s_usualDelay = TimeSpan.FromMilliseconds(3);
    private static readonly TimeSpan s_longDelay = TimeSpan.FromMilliseconds(900);
    private static readonly TimeSpan s_watchPeriod = TimeSpan.FromMilliseconds(150);

    private ulong _lastRaftId;

    public Dictionary<string, FakeCluster> Clusters { get; } = [];

    public bool HasFaults { get; set; } = true;

    public FakeCluster Create(IEnumerable<ReadOnlyMemory<byte>>? backup = null, bool isCopy = false) =>
        new(++_lastRaftId, backup) { IsCopy = isCopy };

    /// <summary>Opens a store client for whichever cluster is at the address when a request arrives.</summary>
    /// <param name="address">The address.</param>
    /// <param name="isForCopy">
    /// Whether the application was configured for a copy of the journal, in which case a write to an original cluster fails the run.
    /// </param>
    public QuorumStore Open(string address, bool isForCopy = false) => new(new Gateway(this, address, isForCopy));

    /// <summary>
    /// Creates the journal router of an application that is configured with the <paramref name="named"/> clusters and discovers the others
    /// from the routing map.
    /// </summary>
    public JournalRouter Route(PersistenceKeys keys, Dictionary<string, string> named, bool acceptsAnyMap = false, bool isForCopy = false)
    {
        var stores = named.ToDictionary(cluster => cluster.Key, cluster => Open(cluster.Value, isForCopy));
        return new(new(stores, cluster => Open(cluster.Endpoints, isForCopy)), keys) { AcceptsAnyMap = acceptsAnyMap };
    }

    private bool ShouldInjectFault(int oneIn) => HasFaults && random.OneIn(oneIn);

    private Task DelayAsync(CancellationToken cancellationToken) => Task.Delay(
        random.Between(TimeSpan.FromMilliseconds(1), ShouldInjectFault(150) ? s_longDelay : s_usualDelay), Scheduler.Time,
        cancellationToken);

    private sealed class Gateway(FakeClusterNetwork network, string address, bool isForCopy) : IStoreGateway
    {
        private FakeCluster Cluster =>
            network.Clusters.GetValueOrDefault(address) ?? throw new QuorumException(QuorumError.NoLeader, $"nothing answers at {address}");

        public async Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken)
        {
            await network.DelayAsync(cancellationToken).AnyContext();
            var cluster = Cluster;
            var revision = cluster.Revision;
            var result = cluster.Propose(command.ToCommand(), Scheduler.Time.GetUtcNow());

            // An application that is configured for a copy may change a copy, but a command that it sends to an original cluster must
            // change nothing.
            var isHarmless = !isForCopy || cluster.IsCopy || cluster.Revision == revision;
            Require(isHarmless, "CopiesStayApart", $"a program of a copy has changed the original at {address}");
            await network.DelayAsync(cancellationToken).AnyContext();
            return network.ShouldInjectFault(100) ? throw new QuorumException(QuorumError.OutcomeUnknown, "the answer is lost") : result;
        }

        public async Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken)
        {
            await network.DelayAsync(cancellationToken).AnyContext();
            var result = Cluster.Query(query.ToCommand());
            await network.DelayAsync(cancellationToken).AnyContext();
            return result;
        }

        /// <summary>Reports any new revision, without events, because journal queries use a watch only as a signal to read again.</summary>
        public async IAsyncEnumerable<StoreChanges> WatchAsync(
            StoreWatchRequest watch, [EnumeratorCancellation] CancellationToken cancellationToken)
        {
            do await Task.Delay(s_watchPeriod, Scheduler.Time, cancellationToken).AnyContext();
            while (Cluster.Revision < watch.FromRevision);
            yield return new(Cluster.Revision, []);
        }
    }
}
