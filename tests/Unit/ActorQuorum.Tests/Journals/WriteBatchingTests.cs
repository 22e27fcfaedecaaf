using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Writing;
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

    private RecordWrite CreateWrite(int sizeBytes = 0, int tags = 0)
    {
        var write = new RecordWrite($"{++_serial}", knownHighest: 0, default);
        string[] names = [.. Enumerable.Range(0, tags).Select(tag => $"{tag}")];
        write.Add([ListActor.ToEvent(1, _serial, "writer") with { Tags = names }], sizeBytes);
        return write;
    }
}
