using ActorQuorum.Client;

namespace ActorQuorum.Chaos.Platforms;

/// <summary>Writers of keys and events, which run during a fault and check each member after it.</summary>
internal sealed class CheckedLoad(SmallCluster cluster, int seed)
{
    private readonly ICheckedWriter[] _writers =
    [
        .. Enumerable.Range(0, 3).SelectMany(i => new ICheckedWriter[]
        {
            new KeyWriter($"keys/{i}/", new((seed * 10) + i)), new EventWriter($"actor-{i}", new((seed * 10) + i)),
        }),
    ];

    private long _writes;

    /// <summary>The number of acknowledged requests.</summary>
    public long Writes => Interlocked.Read(ref _writes);

    /// <summary>Writes until <paramref name="fault"/> has ended. A writer stops at its first failure.</summary>
    /// <param name="fault">It must leave a majority running.</param>
    /// <param name="cutPower">
    /// Ends all members after that. Answers no longer count once it begins, because ext4 can report success for a flush that its shutdown
    /// has interrupted. After a real power cut, no program would get that report.
    /// </param>
    public async Task RunAsync(Func<Task> fault, Action? cutPower = null)
    {
        var options = new QuorumClientOptions { Endpoints = cluster.Endpoints, RequestTimeout = TimeSpan.FromMinutes(1) };
        using var client = new QuorumClient(options);
        using var abandon = new CancellationTokenSource();
        var faulting = Task.Run(fault);
        var writing = Task.WhenAll(_writers.Select(writer => Task.Run(async () =>
        {
            for (; !faulting.IsCompleted; Interlocked.Increment(ref _writes)) await writer.WriteAsync(client.Store, abandon.Token);
        })));
        await faulting;
        if (cutPower is not null)
        {
            var abandoning = abandon.CancelAsync();
            cutPower();
            await abandoning;
        }

        try
        {
            await writing;
        }
        catch (Exception e) when (e is QuorumException or OperationCanceledException)
        {
            if (cutPower is null) throw new BrokenPromiseException($"a write failed although a majority was running: {e.Message}");
        }
    }

    /// <summary>Starts the members that are down, and compares each one's data with the acknowledged writes.</summary>
    public async Task VerifyAsync(params int[] members)
    {
        cluster.Start(members);
        foreach (var member in members)
        {
            using var client = await cluster.ConnectAsync(member);
            try
            {
                await Task.WhenAll(_writers.Select(writer => writer.VerifyAsync(client.Store)));
            }
            catch (Exception e) when (e is QuorumException or BrokenPromiseException)
            {
                throw new BrokenPromiseException($"on n{member}, {e.Message}");
            }
        }
    }
}
