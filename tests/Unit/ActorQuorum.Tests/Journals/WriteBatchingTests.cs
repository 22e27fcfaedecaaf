using ActorQuorum.Commands;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.StateMachine.Journal.Changes;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Journals.Fakes;

namespace ActorQuorum.Tests.Journals;

/// <summary>Journal writers send as few requests as their limits allow, in the newest append format that a cluster knows.</summary>
[Trait("Kind", "gate")]
public sealed class WriteBatchingTests : VirtualTimeTests
{
    private const int BatchBytes = WriteBatcher.MaxBatchBytes;

    private static readonly PersistenceKeys s_keys = new("j");

    private int _serial;

    [Theory]
    [InlineData(1, 0, 512)]
    [InlineData(1, 60, 64)]
    [InlineData(BatchBytes / 4, 0, 4)]
    [InlineData(2 * BatchBytes, 0, 1)]
    public void A_batch_ends_at_the_limit_of_its_records_keys_or_bytes(int sizeBytes, int tags, int records) =>
        WriteBatcher.TakeBatch(new(Enumerable.Repeat(CreateWrite(sizeBytes, tags), 600))).Count.ShouldBe(records);

    [Fact]
    public void Only_a_long_queue_gets_another_concurrent_append_and_at_most_four_run() => Run(async () =>
    {
        var requests = 0;
        var store = new QuorumStore(new StubGateway(async () =>
        {
            requests++;
            await PassAsync(1);
            return StubGateway.Success with { Payload = Enumerable.Repeat((byte)AppendResult.Stored, AppendBatch.MaxRecords).ToArray() };
        }));
        var batcher = new WriteBatcher(new(store, s_keys));
        await Task.WhenAny(batcher.WriteAsync(new("cancelled", knownHighest: 0, new(canceled: true))));
        List<Task> writes = [];
        foreach (var (count, sizeBytes, running) in new[] { (2, 0, 1), (2, 0, 1), (128, 0, 2), (1, BatchBytes, 3), (600, 0, 4) })
        {
            for (var i = 0; i < count; i++) writes.Add(batcher.WriteAsync(CreateWrite(sizeBytes)));
            await PassAsync(0.05);
            requests.ShouldBe(running, $"after {count} more writes of {sizeBytes} bytes");
        }

        await Task.WhenAll(writes);
    });

    [Theory]
    [InlineData(FeatureLevel.Appends - 1)]
    [InlineData(FeatureLevel.Appends)]
    [InlineData(FeatureLevel.JournalClusters)]
    public void A_writer_remembers_the_format_of_an_older_cluster_and_notices_its_upgrade(int level) => Run(async () =>
    {
        // The committer takes timestamp zero for "never", and the virtual clock starts there.
        await PassAsync(1);
        Journal = Create(level);
        var committer = new RecordCommitter(Journal.Open("first"), s_keys);
        (await committer.CommitAsync([CreateWrite()])).ShouldBeNull();
        var requests = 0;
        Journal.OnCommand = (_, _) => requests++;
        (await committer.CommitAsync([CreateWrite(), CreateWrite()])).ShouldBeNull();
        requests.ShouldBe(1);

        Journal.Upgrade(FeatureLevel.Current);
        await PassAsync(1.5);
        var write = CreateWrite();
        await committer.CommitAsync([write]);
        IdRecord.Decode(Journal["first"].Get(s_keys.Head(write.Id))).Writer.ShouldBe(write.Writer);
    });

    [Fact]
    public void A_journal_on_several_clusters_never_falls_back_to_a_format_that_skips_the_ownership_check() => Run(async () =>
    {
        var committer = new RecordCommitter(Create(FeatureLevel.Appends).Open("first"), s_keys) { ShareId = 1 };

        for (var attempt = 0; attempt < 2; attempt++)
            (await committer.CommitAsync([CreateWrite()])).ShouldBeOfType<QuorumException>().Error.ShouldBe(QuorumError.UpgradeNeeded);
    });

    [Theory]
    [InlineData(-2)]
    [InlineData(-1)]
    [InlineData(0)]
    [InlineData(1)]
    public void Writers_without_the_append_command_share_epochs_and_never_resend_a_failed_write(int pastEpochEnd) => Run(async () =>
    {
        Journal = Create(FeatureLevel.Appends - 1);
        RecordCommitter[] committers = [new(Journal.Open("first"), s_keys), new(Journal.Open("first"), s_keys)];
        List<string> stored = [];
        for (var step = 0; step < 12; step++)
        {
            if (step == 9) Journal.Upgrade(FeatureLevel.Current);
            if (step % 3 == 1) Journal["first"].SkipRevisions(Epoch.MaxRevisions + pastEpochEnd);
            QuorumError? error = step switch { 3 or 10 => QuorumError.OutcomeUnknown, 4 => QuorumError.NoSpace, _ => null };
            Journal.OnCommand = (cluster, command) =>
            {
                if (cluster.Level < FeatureLevel.Appends && command.Span[1] == (byte)CommandKind.Append) return;
                Journal.OnCommand = null;
                if (error is { } cause) throw new QuorumException(cause, "the request has failed");
            };
            List<RecordWrite> writes = [CreateWrite(), CreateWrite()];
            await committers[step % 2].CommitAsync(writes);
            foreach (var write in writes) (await GetErrorAsync(write.Task)).ShouldBe(error, $"in step {step}");
            if (error is null) stored.AddRange(writes.Select(write => write.PersistenceId));
        }

        (await Journal.Connect().QueryAsync()).Select(found => found.PersistenceId).ShouldBe(stored);
    });

    [Fact]
    public void A_malformed_command_counts_as_unsupported_only_if_its_format_is_newer_than_the_command() => Run(async () =>
    {
        var name = KeyName.Of("name");
        (CommandKind, PackedWriter, bool)[] commands =
        [
            (CommandKind.Append, AppendBatch.Begin(s_keys, 0, 100, IndexPacking.Auto, FeatureLevel.Appends), false),
            (CommandKind.Append, AppendBatch.Begin(s_keys, 0, 100, IndexPacking.Auto, FeatureLevel.IdRecords), true),
            (CommandKind.ChangeJournal, new JournalChange(s_keys, 0, new BeginErasureStep(name, RequiresOwnership: true)).Encode(), false),
            (CommandKind.ChangeJournal, new JournalChange(s_keys, 0, new ReleaseRetainedEventsStep(name, ModifiedAt: 1, [])).Encode(),
                true),
        ];
        foreach (var (kind, request, isNewer) in commands)
        {
            await SendAsync(() => Rejection.MalformedMessage.At(1)).ShouldSucceedIfAsync(isNewer, $"{kind}");
            await SendAsync(() => Rejection.TooMuchWork.At(1)).ShouldFailAsync();
            (await SendAsync(() => Rejection.UnknownCommand.At(1))).ShouldBeNull();
            (await SendAsync(() => throw new QuorumException(QuorumError.UpgradeNeeded, "the level is too low"))).ShouldBeNull();

            Task<ReadOnlyMemory<byte>?> SendAsync(Func<CommandResult> respond) =>
                new QuorumStore(new StubGateway(() => Task.FromResult(respond()))).TrySendAsync(kind, request, default);
        }
    });

    private RecordWrite CreateWrite(int sizeBytes = 0, int tags = 0)
    {
        var write = new RecordWrite($"{++_serial}", knownHighest: 0, default);
        string[] names = [.. Enumerable.Range(0, tags).Select(tag => $"{tag}")];
        write.Add([ListActor.ToEvent(1, _serial, "writer") with { Tags = names }], sizeBytes);
        return write;
    }
}
