using ActorQuorum.Server.Etcd.Wire;
using static ActorQuorum.Benchmarks.Scale.Trial;

namespace ActorQuorum.Benchmarks.Scale.Cases;

/// <summary>
/// Basic requests over mutual TLS, and through a follower of three nodes. The size is the number of keys, connections or watches.
/// </summary>
internal static class DeploymentCases
{
    private const int Keys = 1000;

    public static ScaleCase[] All { get; } =
    [
        // An item is a new connection that stays open, with its handshake and its first request.
        new("tls-connect", 30, Via.Grpc, async trial =>
        {
            await trial.Store.PutAsync(trial.Name, "");
            await trial.MeasureEachAsync(new int[trial.Size], _ => KeyCases.GetAsync(new(trial.Connect().Calls), trial.Name));
        }) { UsesTls = true },
        new("tls-put", Keys, Via.Grpc, PutAsync) { UsesTls = true },
        OnFollower("follower-put", Keys, PutAsync),
        OnFollower("follower-get", Keys, async trial =>
            await trial.SampleAsync(await trial.FillAsync(), key => KeyCases.GetAsync(trial.KV, key))),
        OnFollower("follower-watch", 300, WatchCases.All.Single(known => known.Name == "watch-keys").RunAsync),
    ];

    private static ScaleCase OnFollower(string name, int size, Func<Trial, Task> run) => new(name, size, Via.Grpc, async trial =>
    {
        await run(trial);
        var status = await new Maintenance.MaintenanceClient(trial.Calls).StatusAsync(new());
        if (status.Leader == status.Header.MemberId) throw new InvalidOperationException("the follower has become the leader");
    }) { Nodes = 3 };

    private static async Task PutAsync(Trial trial)
    {
        var keys = await trial.FillAsync();
        var before = await trial.Store.PutAsync("revision", "");
        var puts = 0;
        await trial.SampleAsync(keys, async key =>
        {
            await KeyCases.PutAsync(trial.KV, key);
            Interlocked.Increment(ref puts);
        });
        Check(await trial.Store.PutAsync("revision", ""), before + puts + 1);
    }
}
