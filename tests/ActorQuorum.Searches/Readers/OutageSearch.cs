using ActorQuorum.Etcd;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Searches;
using static ActorQuorum.Searches.Readers.VirtualTime;

namespace ActorQuorum.Searches.Readers;

/// <summary>Recoveries must fail early only while their cluster is out, and only if they would keep other clusters' waiting.</summary>
internal sealed class OutageSearch
{
    private readonly Random _random;
    private readonly bool _isMapped;
    private readonly JournalPart _part;
    private QuorumError? _error;
    private string? _refusal;
    private double _seconds;
    private int _requests;
    private int _alarms;

    private OutageSearch(Random random)
    {
        _random = random;
        _isMapped = !random.OneIn(4);
        var links = new ClusterLinks(new Dictionary<string, QuorumStore> { ["first"] = new(new StubGateway(AnswerAsync)) });
        _part = new(new(links, new("j")), new(1, "first", ""), _isMapped, _ => Task.CompletedTask, () => _alarms++);
    }

    [SearchKind("outagegate", seeds: 3)]
    public static void Run(ulong seed) => Simulate(seed, async program =>
    {
        for (var round = 0; round < 6; round++) await new OutageSearch(program.Random).RunAsync();
    });

    private async Task RunAsync()
    {
        for (var step = 0; step < 10; step++)
        {
            await (_random.OneIn(2) ? FailAsync() : CrowdAsync());
            _error = null;
            _refusal = _random.Pick(null, "no", EtcdErrors.TookEffect);
            (await WriteAsync()).Error.ShouldBe(_isMapped && _refusal == "no" ? "cluster 'first': no" : _refusal);
            _refusal = null;
            for (var tries = 0; await WaitForErrorAsync(RecoverAsync()) is not null; tries++)
            {
                tries.ShouldBeLessThan(30, "the gate must open");
                await PassAsync(0.05);
            }
        }
    }

    private async Task FailAsync()
    {
        QuorumError[] outages = [QuorumError.NoLeader, QuorumError.LeaderUnreachable, QuorumError.TimedOut];
        var error = _random.Pick<QuorumError>([.. outages, QuorumError.Refused, QuorumError.OutcomeUnknown]);
        (_error, _seconds, _alarms) = (error, 0.3, 0);
        (await WaitForErrorAsync(_random.OneIn(2) ? RecoverAsync() : WriteAsync())).ShouldBe(error);
        (_alarms > 0).ShouldBe(_isMapped && error != QuorumError.Refused, "the program looks for new endpoints");
        for (var count = _random.Next(20); count > 0; count--)
        {
            var recovery = RecoverAsync();
            _part.Other.Gateway.QueryAsync(default, default, default).IsCompleted.ShouldBeFalse();
            GetError(recovery).ShouldBe(_isMapped && outages.Contains(error) ? error : null);
            await PassAsync(0.1);
        }

        if (_random.OneIn(2)) return;
        await PassAsync(2);
        _requests = 0;
        await PassAsync(2);
        _requests.ShouldBe(0, "the probes end when nobody asks");
    }

    private async Task CrowdAsync()
    {
        var seconds = _seconds = _random.Pick(2, 7);
        var areWrites = _random.OneIn(5);
        var answersOthers = _random.OneIn(3);
        var crowd = Enumerable.Range(0, _random.Next(30, 40)).Select(_ => areWrites ? WriteAsync() : RecoverAsync()).ToList();
        _seconds = 0.01;
        while (!crowd.TrueForAll(request => request.IsCompleted))
        {
            await PassAsync(1);
            if (answersOthers) await RecoverAsync();
        }

        var givesUp = _isMapped && seconds > 3 && !areWrites && !answersOthers;
        crowd.Count(request => request.IsCompletedSuccessfully).ShouldBe(givesUp ? Math.Min(32, crowd.Count) : crowd.Count);
    }

    private Task<CommandResult> RecoverAsync() => _part.Urgent.Gateway.QueryAsync(default, default, default);

    private Task<CommandResult> WriteAsync() => _part.Urgent.Gateway.ProposeAsync(default, default);

    private async Task<CommandResult> AnswerAsync()
    {
        _requests++;
        await PassAsync(_seconds);
        return _error is { } error ? throw new QuorumException(error, "no") : StubGateway.Success with { Error = _refusal };
    }
}
