using ActorQuorum.Commands;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Platform;
using ActorQuorum.Searches.Readers;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.StateMachine.Appends.Changes;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Lives;

/// <summary>
/// Writers use as few requests as their limits allow, and the newest form that a cluster knows. Only the refusal of a form makes them try
/// an older one.
/// </summary>
internal sealed class SenderSearch(Random random)
{
    private const int BatchBytes = 256 << 10;
    private const int MaxSenders = 4;

    private readonly PersistenceKeys _keys = new("j");
    private int _serial;

    [SearchKind("appendsenders", seeds: 2)]
    public static void Run(ulong seed) => JournalSite.Run(seed, rounds: 12, async random =>
    {
        var search = new SenderSearch(random);
        search.Split();
        await search.QueueAsync();
        await search.UpgradeAsync();
        await search.ChangeEpochsAsync();
        for (var step = 0; step < 5; step++) await search.RefuseAsync();
    });

    private RecordWrite Create(int sizeBytes = 0, int tags = 0, bool isCancelled = false)
    {
        var write = new RecordWrite($"{++_serial}", knownHighest: 0, new(isCancelled));
        string[] names = [.. Enumerable.Range(0, tags).Select(tag => $"{tag}")];
        write.Add([ListActor.ToEvent(1, _serial, "writer") with { Tags = names }], sizeBytes);
        return write;
    }

    private void Split()
    {
        var write = Create(random.Pick(1, 1, BatchBytes / 4, 2 * BatchBytes), random.Pick(0, 60));
        var fitting = Math.Min(BatchBytes / (int)write.SizeBytes, AppendBatch.MaxKeys / write.OperationCount);
        WriteBatcher.TakeBatch(new(Enumerable.Repeat(write, 600))).Count.ShouldBe(Math.Clamp(fitting, 1, AppendBatch.MaxRecords));
    }

    /// <summary>A short queue waits for the running append. A long one gets a further append, up to a limit.</summary>
    private async Task QueueAsync()
    {
        var requests = 0;
        var store = new QuorumStore(new StubGateway(async () =>
        {
            requests++;
            await VirtualTime.PassAsync(1);
            return StubGateway.Success with { Payload = Enumerable.Repeat((byte)AppendResult.Stored, AppendBatch.MaxRecords).ToArray() };
        }));
        var batcher = new WriteBatcher(new(store, _keys));
        await Task.WhenAny(batcher.WriteAsync(Create(isCancelled: true)));
        List<Task> writes = [];
        var expected = 0;
        for (var step = 0; step < 7; step++)
        {
            var (count, sizeBytes) = random.Pick((2, 0), (1, BatchBytes), (128, 0));
            for (var i = 0; i < count; i++) writes.Add(batcher.WriteAsync(Create(sizeBytes)));
            if (step == 0 || count != 2) expected++;
            await VirtualTime.PassAsync(0.05);
            requests.ShouldBe(Math.Min(expected, MaxSenders));
        }

        await Task.WhenAll(writes);
    }

    private async Task UpgradeAsync()
    {
        var site = new JournalSite(random, random.Next(FeatureLevel.Appends - 1, FeatureLevel.IdRecords));
        var committer = new RecordCommitter(site.Open("first"), _keys);
        (await committer.CommitAsync([Create()])).ShouldBeNull();
        var requests = 0;
        site.OnCommand = (_, _) => requests++;
        (await committer.CommitAsync([Create(), Create()])).ShouldBeNull();
        requests.ShouldBe(1);

        // An older form would not check the share.
        var mapped = new RecordCommitter(site.Open("first"), _keys) { ShareId = 1 };
        for (var attempt = 0; attempt < 2 && site.Level < FeatureLevel.JournalClusters; attempt++)
            (await mapped.CommitAsync([Create()])).ShouldBeOfType<QuorumException>().Error.ShouldBe(QuorumError.UpgradeNeeded);

        site.Upgrade(FeatureLevel.Current);
        await VirtualTime.PassAsync(1.5);
        var write = Create();
        await committer.CommitAsync([write]);
        IdRecord.Decode(site["first"].Get(_keys.Head(write.Id))).Writer.ShouldBe(write.Writer);
    }

    /// <summary>Writers without the append command share their epochs. A failed request is never sent again.</summary>
    private async Task ChangeEpochsAsync()
    {
        var site = new JournalSite(random, FeatureLevel.Appends - 1) { Keys = [_keys] };
        RecordCommitter[] committers = [new(site.Open("first"), _keys), new(site.Open("first"), _keys)];
        List<string> stored = [];
        for (var step = 0; step < 8; step++)
        {
            if (step == 4) site.Upgrade(random.Pick(site.Level, FeatureLevel.Current));
            if (random.OneIn(2)) site["first"].SkipRevisions(Epoch.Revisions + random.Next(-2, 2));
            var error = random.Pick<QuorumError?>(null, null, null, QuorumError.OutcomeUnknown, QuorumError.NoSpace);
            site.OnCommand = (cluster, command) =>
            {
                if (cluster.Level < FeatureLevel.Appends && command.Span[1] == (byte)CommandKind.Append) return;
                site.OnCommand = null;
                if (error is { } cause) throw new QuorumException(cause, "the request has failed");
            };
            List<RecordWrite> writes = [Create(), Create()];
            ((await random.Pick(committers).CommitAsync(writes) as QuorumException)?.Error).ShouldBe(error);
            foreach (var write in writes) (await VirtualTime.WaitForErrorAsync(write.Task)).ShouldBe(error);
            if (error is null) stored.AddRange(writes.Select(write => write.PersistenceId));
        }

        (await site.Connect().QueryAsync()).Select(found => found.PersistenceId).ShouldBe(stored);
    }

    /// <summary>An earlier release takes a new form of a known command for a malformed one.</summary>
    private async Task RefuseAsync()
    {
        var name = KeyName.Of("name");
        var (kind, request, isNewForm) = random.Pick(
            (CommandKind.Append, AppendBatch.Begin(_keys, 0, 100, Sharing.Auto, FeatureLevel.Appends), false),
            (CommandKind.Append, AppendBatch.Begin(_keys, 0, 100, Sharing.Auto, FeatureLevel.IdRecords), true),
            (CommandKind.ChangeJournal, new JournalChange(_keys, 0, new IdErasure(name, IsForOwner: true)).Encode(), false),
            (CommandKind.ChangeJournal, new JournalChange(_keys, 0, new SlotRelease(name, ModifiedAt: 1, [])).Encode(), true));
        var refusal = random.Pick(Refusal.UnknownCommand, Refusal.MalformedMessage, Refusal.TooMuchWork, null);
        var store = new QuorumStore(new StubGateway(
            () => Task.FromResult(refusal?.At(1) ?? throw new QuorumException(QuorumError.UpgradeNeeded, "the level is too low"))));
        var isUnknown = refusal == Refusal.MalformedMessage ? isNewForm : refusal != Refusal.TooMuchWork;
        var sending = store.TrySendAsync(kind, request, default);
        (await JournalSite.SucceedsAsync(sending)).ShouldBe(isUnknown, $"{kind}: {refusal}");
        if (isUnknown) (await sending).ShouldBeNull();
    }
}
