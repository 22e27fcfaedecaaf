using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.EndToEnd.Tests.Problems.Fixtures;

namespace ActorQuorum.EndToEnd.Tests.Problems.Scenarios;

/// <summary>Members that are stopped, removed, outdated or set to a wrong time.</summary>
internal static class Members
{
    public static Func<Trial, Task> StopFollowers(int count) => async trial =>
    {
        await trial.StartAsync(3);
        foreach (var machine in trial.Machines.TakeLast(count)) await machine.StopAsync();
        await trial.SeeAsync(trial.N1);
        foreach (var machine in trial.Machines.TakeLast(count)) await machine.StartAsync();
    };

    public static async Task StartAloneWithLongLogAsync(Trial trial)
    {
        await trial.StartAsync(2);
        await trial.N1.PutAsync(keys: 5, valueBytes: 1 << 20);
        await trial.StopAsync();
        await trial.N1.StartAsync();
        await trial.SeeAsync(trial.N1);
        await trial.N2.StartAsync();
    }

    public static async Task ListenWithoutProtectionAsync(Trial trial)
    {
        await trial.StartAsync(1);
        trial.N1.Configure($"server.listen = \"0.0.0.0:{trial.N1.Member.ClientAddress.Split(':')[1]}\"");
        await trial.N1.RestartAsync();
        await trial.SeeAsync(trial.N1);
        trial.N1.Configure("server.insecure = true");
        await trial.N1.RestartAsync();
    }

    public static async Task RemoveAsync(Trial trial)
    {
        await trial.StartAsync(3);
        await MemberChange.RunAsync(() => trial.N1.Aq("member", "remove", "n3"));
        await trial.SeeAsync(trial.N3);
        await MemberChange.RunAsync(() => trial.N1.Aq("member", "add", trial.N3.Member.MemberArgument));
    }

    public static async Task SetClockAheadAsync(Trial trial)
    {
        await trial.StartAsync(2);
        trial.N2.Clock.Offset = TimeSpan.FromSeconds(30);
        await trial.SeeAsync(trial.N1);
        trial.N2.Clock.Offset = TimeSpan.Zero;
    }

    public static async Task RunOlderReleaseAsync(Trial trial)
    {
        trial.Create(3);
        trial.N3.Member.Library = await Release.Last.BuildAsync();
        await trial.N3.StartProcessAsync();
        await trial.N1.StartAsync();
        await trial.N2.StartAsync();
        await trial.SeeAsync(trial.N1);
        await trial.N3.RestartAsync();
    }
}
