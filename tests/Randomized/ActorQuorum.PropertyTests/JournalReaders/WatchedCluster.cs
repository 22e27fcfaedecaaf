using System.Runtime.CompilerServices;
using ActorQuorum.JournalFormats;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Journals;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>A state machine with delays and watches. Its faults hit only the readers, so that writers can go on meanwhile.</summary>
internal sealed class WatchedCluster(Random random, PersistenceKeys journal, ulong id)
{
    private readonly List<StoreChanges> _history = [];
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _compacted;

    public FakeJournalCluster Node { get; private set; } = new DiskJournalCluster(id);

    public bool IsCutOff { get; private set; }

    /// <summary>The readers' requests wait for this.</summary>
    public Task Silence { get; set; } = Task.CompletedTask;

    public int Requests { get; private set; }

    public int Watches { get; private set; }

    public QuorumStore Open(bool isReader) => new(new Gateway(this, isReader));

    public void Cut(bool isCutOff)
    {
        IsCutOff = isCutOff;
        Wake();
    }

    public void Replace(FakeJournalCluster restored)
    {
        Node = restored;
        Compact();
    }

    public void Compact()
    {
        _compacted = Node.Revision;
        _history.Clear();
        Wake();
    }

    private void Wake() => Interlocked.Exchange(ref _changed, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

    private async Task ArriveAsync(bool isReader, CancellationToken stop)
    {
        await PassAsync(random.Next(1, 6) / 1000.0, stop);
        if (!isReader) return;
        Requests++;
        await Silence.WaitAsync(stop);
        if (IsCutOff) throw new QuorumException(QuorumError.NoLeader, "it is cut off");
    }

    /// <summary>Deletes are left out, because no reader waits for one.</summary>
    private void Publish(long revision)
    {
        List<StoreChange> changes = [];
        using var scan = Node.State.Index.Scan(journal.All);
        while (scan.MoveNext())
        {
            var put = scan.Current;
            if (put.ModRevision == revision)
                changes.Add(new(put.Key, new(put.Key, put.Value.ToArray(), put.CreateRevision, revision, put.Version), null));
        }

        _history.Add(new(revision, changes));
        Wake();
    }

    private sealed class Gateway(WatchedCluster cluster, bool isReader) : IStoreGateway
    {
        public ulong ClusterId => cluster.Node.ClusterId;

        public async Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken)
        {
            await cluster.ArriveAsync(isReader, cancellationToken);
            var before = cluster.Node.Revision;
            var result = await cluster.Node.ProposeAsync(command, cancellationToken);
            if (cluster.Node.Revision > before) cluster.Publish(cluster.Node.Revision);
            return result;
        }

        public async Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken)
        {
            await cluster.ArriveAsync(isReader, cancellationToken);
            return await cluster.Node.QueryAsync(query, consistency, cancellationToken);
        }

        public async IAsyncEnumerable<StoreChanges> WatchAsync(
            StoreWatchRequest watch, [EnumeratorCancellation] CancellationToken cancellationToken)
        {
            var (keys, fromRevision) = watch;
            await cluster.ArriveAsync(isReader, cancellationToken);
            cluster.Watches++;
            try
            {
                while (!cluster.IsCutOff)
                {
                    if (fromRevision <= cluster._compacted) throw new CompactedException("compacted", cluster._compacted);
                    if (cluster._history.Find(next => next.Revision >= fromRevision) is not { } found)
                    {
                        await cluster._changed.Task.WaitAsync(cancellationToken);
                        continue;
                    }

                    fromRevision = found.Revision + 1;
                    var own = found.Changes.Where(change => keys.Contains(change.Key.Span)).ToList();
                    if (own.Count > 0) yield return new(found.Revision, own);
                }

                throw new QuorumException(QuorumError.NoLeader, "it is cut off");
            }
            finally
            {
                cluster.Watches--;
            }
        }
    }
}
