using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Etcd;
using ActorQuorum.Tests.Clients;
using ActorQuorum.Tests.Models;
using Google.Protobuf;
using Grpc.Core;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.Clients;

/// <summary>
/// Calls are slow behind a load balancer, so the client sends copies (request hedging). The copies must help, stay within their limits, and
/// never falsify a result.
/// </summary>
internal sealed class RequestHedging(Random random, SessionFixture client)
{
    private const int MaxCopiesOfCall = 2;
    private const int MaxCopiesOfClient = 64;

    private readonly List<FakeCall> _attempts = [];
    private readonly List<FakeCall> _open = [];

    [PropertyTest("request-hedging", seeds: 4)]
    public static void Hedged_calls_help_stay_within_limits_and_never_falsify_a_result(ulong seed) =>
        SessionFixture.Simulate(seed, async program =>
        {
            using var client = new SessionFixture(program.Random, addresses: 1 + (int)(seed % 2));
            await client.RequireServiceAsync(RetryMode.Deduplicated, 0.1);
            await new RequestHedging(program.Random, client).RunAsync();
        });

    private static RpcException Overloaded() => new(new(StatusCode.ResourceExhausted, EtcdErrors.TooManyRequests));

    private async Task RunAsync()
    {
        if (client.Nodes.Length == 1) await DoubtAddressAsync();
        await PassAsync(0.5);
        foreach (var endpoint in client.Session.Endpoints) await endpoint.Health.CheckAsync();
        await WaitAloneAsync(Supervision.Hedges, isArriving: false);
        foreach (var endpoint in client.Session.Endpoints) endpoint.Health.OnResponseFrom(member: 9);
        await CrowdAsync();
        for (var round = 0; round < 30; round++)
        {
            await random.Pick<Func<Task>>(
                AnswerCopyAsync, AnswerCopyAsync, FailCopiesAsync, FailCopiesAsync, FailOriginalAsync, FailOriginalAsync, CancelAsync,
                () => WaitAloneAsync(Supervision.FailsOver, isArriving: false),
                () => WaitAloneAsync(Supervision.Hedges, isArriving: true))();
            await PassAsync(0.01);
            _open.ShouldBeEmpty();
        }
    }

    private CallRules PickRules(Supervision supervision = Supervision.Hedges) =>
        SessionFixture.CreateRules(random.Pick(RetryMode.Idempotent, RetryMode.Deduplicated), seconds: 10, supervision);

    /// <summary>The script gets each attempt with its number. The attempt succeeds when the script returns.</summary>
    private void SetScript(Func<FakeCall, int, Task> script)
    {
        _attempts.Clear();
        client.Cluster.Script = ServeAsync;

        async Task<ByteString> ServeAsync(FakeCall call)
        {
            _attempts.Add(call);
            _open.Add(call);
            try
            {
                await script(call, _attempts.Count - 1);
                return client.Cluster.Apply(call);
            }
            finally
            {
                _open.Remove(call);
            }
        }
    }

    /// <summary>An address whose node is not known yet may be a balancer. A copy follows after a fifth of the timeout.</summary>
    private async Task DoubtAddressAsync()
    {
        SetScript((call, number) => number == 0 ? call.HangAsync() : Task.CompletedTask);
        Check.InRange((await client.CallAsync(PickRules())).Seconds, 2, 2.2);
    }

    private async Task WaitAloneAsync(Supervision supervision, bool isArriving)
    {
        SetScript((call, _) =>
        {
            if (isArriving) call.ResponseHeaders.SetResult([]);
            return PassAsync(3, call.Ended);
        });
        (await client.CallAsync(PickRules(supervision))).RequireSuccess(3.1);
        Assert.Single(_attempts);
    }

    private async Task CrowdAsync()
    {
        SetScript((call, _) => PassAsync(2, call.Ended));
        var calls = Enumerable.Range(0, random.Next(70, 90)).Select(_ => client.CallAsync(PickRules())).ToList();
        await PassAsync(1.9);
        Check.Equal(calls.Count + MaxCopiesOfClient, _open.Count);
        foreach (var end in await Task.WhenAll(calls)) end.RequireSuccess(2.1);
    }

    private async Task AnswerCopyAsync()
    {
        var stuck = random.Next(1, 6);
        var refuses = random.OneIn(2);
        var mostOpen = 0;
        SetScript(async (call, number) =>
        {
            mostOpen = Math.Max(mostOpen, _open.Count);
            if (number != stuck) await call.HangAsync();
            if (refuses) throw new RpcException(new(StatusCode.NotFound, EtcdErrors.NoSuchLease));
        });
        var end = await client.CallAsync(PickRules());
        if (refuses) end.RequireFailure(CallFailure.Rejected, stuck + 0.1);
        else end.RequireSuccess(stuck + 0.1);
        Check.Equal(1 + Math.Min(stuck, MaxCopiesOfCall), mostOpen);
    }

    /// <summary>None of these errors says how the original will end.</summary>
    private async Task FailCopiesAsync()
    {
        var tookEffect = new RpcException(new(StatusCode.Unavailable, EtcdErrors.TookEffect));
        SetScript((call, number) =>
            number == 0 ? PassAsync(2.2, call.Ended) : throw random.Pick(Overloaded(), FakeServer.NoLeader(), tookEffect));
        (await client.CallAsync(PickRules())).RequireSuccess(2.3);
    }

    /// <summary>The refusal of a write counts only if it has no copy, which may have taken effect.</summary>
    private async Task FailOriginalAsync()
    {
        SetScript(async (call, number) =>
        {
            if (number == 1) client.Cluster.Apply(call);
            if (number <= 1) await PassAsync(1.2, call.Ended);
            if (number == 0) throw Overloaded();
        });
        var rules = PickRules(random.Pick(Supervision.Hedges, Supervision.FailsOver));
        var end = await client.CallAsync(rules);
        if (rules is { RetryMode: RetryMode.Deduplicated, Supervision: Supervision.Hedges }) end.RequireSuccess(1.4);
        else end.RequireFailure(CallFailure.Rejected, 1.3);
    }

    private async Task CancelAsync()
    {
        SetScript((call, _) => call.HangAsync());
        using var patience = new CancellationTokenSource();
        var call = client.CallAsync(PickRules(), patience.Token);
        await PassAsync(0.1 + (2 * random.NextDouble()));
        patience.Cancel();
        await PassAsync(0.01);
        Check.That(call.IsCanceled, call.Status);
        try
        {
            await call;
        }
        catch (OperationCanceledException error)
        {
            Check.Equal(patience.Token, error.CancellationToken);
        }
    }
}
