using ActorQuorum.Journals.Writing;
using ActorQuorum.Platform;
using ActorQuorum.Scheduling;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalLifecycle;

/// <summary>
/// Bursts of writes queue up for a slow cluster of any release. Each write must get its own result whatever it is batched with, exactly the
/// successful writes are stored, and the queue keeps its limit.
/// </summary>
internal sealed class WriteQueueProperties
{
    private const long QueueBytes = 256 << 20;
    private const int RequestBytes = 100_000;

    private readonly Random _random;
    private readonly FakeJournal _site;
    private readonly RecordCommitter _committer;
    private readonly WriteBatcher _batcher;
    private readonly Dictionary<string, long> _heads = [];
    private QuorumError? _outage;
    private int _requests;

    private WriteQueueProperties(Random random)
    {
        _random = random;
        _site = new(random, random.Next(FeatureLevel.Appends - 1, FeatureLevel.Current));
        _site.OnCommand = (_, command) =>
        {
            _requests++;
            if (_outage is { } error) throw new QuorumException(error, "the cluster is down");
            if (command.Length > RequestBytes) throw new QuorumException(QuorumError.TooLarge, "the request is too large");
        };
        _committer = new(_site.Open("first", () => Task.Delay(TimeSpan.FromMilliseconds(1), Scheduler.Time)), _site.Keys[0]);
        _batcher = new(_committer);
    }

    [PropertyTest("journal-write-batching", seeds: 3)]
    public static void Exactly_the_acknowledged_writes_of_a_batch_are_stored(ulong seed) =>
        FakeJournal.Run(seed, rounds: 8, random => new WriteQueueProperties(random).RunAsync());

    private async Task RunAsync()
    {
        for (var step = 0; step < 6; step++) await _random.Pick<Func<Task>>(BurstAsync, FillAsync, FailAsync, WriteSeriesAsync)();
        var found = await _site.Connect().QueryAsync();
        found.Select(next => next.Offset).Distinct().Count().ShouldBe((int)_heads.Values.Sum());
        foreach (var events in found.GroupBy(next => next.PersistenceId, next => (int)next.Event.SequenceNr))
            events.ShouldBe(Enumerable.Range(1, (int)_heads[events.Key]));
    }

    private RecordWrite Create(int id, int ahead = 0, int payloadBytes = 0, long sizeBytes = 0, int tags = 0, bool isCancelled = false)
    {
        var head = _heads.GetValueOrDefault($"{id}") + ahead;
        var write = new RecordWrite($"{id}", head, new(isCancelled));
        string[] names = [.. Enumerable.Range(0, tags).Select(tag => $"{tag}")];
        write.Add([new(head + 1, Timestamp: 0, "writer", "", names, new(0, "", new byte[payloadBytes]))], sizeBytes);
        return write;
    }

    private async Task RequireAsync(RecordWrite write, QuorumError? expected)
    {
        await write.Task.AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        write.Task.IsCanceled.ShouldBe(write.CancellationToken.IsCancellationRequested);
        if (write.Task.IsCanceled) return;
        var error = write.Task.Exception?.InnerException.ShouldBeOfType<QuorumException>().Error;
        error.ShouldBe(expected);
        if (error is null) _heads[write.PersistenceId] = write.LastSequenceNr;
    }

    private async Task BurstAsync()
    {
        var (count, tags) = _random.Pick((3, 0), (40, 1), (600, 0), (70, 60), (3, 200));
        List<Task> checks = [];
        for (var id = 0; id < count; id++)
        {
            var error = _random.OneIn(count) ? _random.Pick<QuorumError?>(QuorumError.TooLarge, QuorumError.Refused) : null;
            if (error == QuorumError.Refused && !_heads.ContainsKey($"{id}")) error = null;
            var write = Create(
                id, ahead: error == QuorumError.Refused ? -1 : 0, payloadBytes: error == QuorumError.TooLarge ? RequestBytes : 0,
                tags: tags, isCancelled: _random.OneIn(count));
            _ = _batcher.WriteAsync(write);
            checks.Add(RequireAsync(write, error));
        }

        await Task.WhenAll(checks);
    }

    private async Task FillAsync()
    {
        var count = 1 << _random.Next(4);
        var writes = Enumerable.Range(0, count).Select(id => Create(id, sizeBytes: QueueBytes / count)).ToList();
        foreach (var write in writes) _ = _batcher.WriteAsync(write);
        var refusal = await Record.ExceptionAsync(() => _batcher.WriteAsync(Create(count, sizeBytes: 1)));
        refusal.ShouldBeOfType<QuorumException>().Error.ShouldBe(QuorumError.Overloaded);
        foreach (var write in writes) await RequireAsync(write, expected: null);
    }

    /// <summary>The waiting writes learn of an outage without a request of their own.</summary>
    private async Task FailAsync()
    {
        _outage = _random.Pick(QuorumError.NoLeader, QuorumError.LeaderUnreachable);
        _requests = 0;
        var writes = Enumerable.Range(0, _random.Next(10, 30)).Select(id => Create(id, sizeBytes: 1 << 20)).ToList();
        foreach (var write in writes) _ = _batcher.WriteAsync(write);
        foreach (var write in writes) await RequireAsync(write, _outage);
        _requests.ShouldBeLessThan(writes.Count);
        await Task.Delay(TimeSpan.FromMilliseconds(10), Scheduler.Time);
        _outage = null;
    }

    /// <summary>A record that fails must take the later ones of its ID with it, or it would leave a hole.</summary>
    private async Task WriteSeriesAsync()
    {
        var large = _random.Next(8);
        var series = Enumerable.Range(0, 6).Select(i => Create(id: 0, ahead: i, payloadBytes: i == large ? RequestBytes : 0)).ToList();
        var other = Create(id: 1);
        await _committer.CommitAsync([.. series, other]);
        foreach (var (i, write) in series.Index()) await RequireAsync(write, i < large ? null : QuorumError.TooLarge);
        await RequireAsync(other, expected: null);
    }
}
