using ActorQuorum.Chaos.Member;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.EndToEnd.Tests.Problems.Fixtures;
using ActorQuorum.Processors;

namespace ActorQuorum.EndToEnd.Tests.Problems.Scenarios;

/// <summary>Handlers of processors that differ, hang or end their process.</summary>
internal static class Handlers
{
    public static async Task ReadOwnNameAsync(Trial trial)
    {
        trial.Create(2);
        foreach (var machine in trial.Machines) machine.Handler = (store, _) => Save(store, machine.Member.Name);
        await trial.StartAsync();
        await CallAsync(trial.N1);
        await trial.SeeAsync(trial.N2);

        await trial.StopAsync();
        foreach (var machine in trial.Machines) machine.Handler = Save;
        await trial.StartAsync();
        await CallAsync(trial.N2);
    }

    public static async Task HangAsync(Trial trial)
    {
        var never = new TaskCompletionSource<Bytes>();
        trial.Create(1);
        trial.N1.Handler = (_, _) => never.Task.Result;
        await trial.StartAsync();
        await Should.ThrowAsync<QuorumException>(() => CallAsync(trial.N1));
        await trial.SeeAsync(trial.N1);

        trial.N1.Handler = Save;
        await trial.N1.RestartAsync();
        await trial.WaitUntilHealthyAsync(trial.N1);
        await CallAsync(trial.N1);
    }

    public static async Task EndProcessAsync(Trial trial)
    {
        trial.Create(3);
        foreach (var machine in trial.Machines) machine.Handler = Save;
        await trial.StartAsync();
        await trial.N3.StopAsync();
        var program = trial.N3.StartProgram(typeof(FatalHandlerProgram).Assembly.Location, "fatal-handler", Machine.Processor);
        await program.WaitForOutputAsync(FatalHandlerProgram.Started);
        await CallAsync(trial.N1);
        await program.WaitForExitAsync();
        program.Errors.ShouldContain(FatalHandlerProgram.LastOutput);
        await trial.N3.RestartAsync();
        await trial.SeeAsync(trial.N3);

        // A corrected handler takes a restart to deploy.
        await trial.N3.RestartAsync();
        await trial.WaitUntilHealthyAsync(trial.N3);
        await CallAsync(trial.N3);
    }

    /// <summary>n1 and n2 run the sample of 0.11, which adds numbers. The handler of the upgraded n3 does not.</summary>
    public static async Task ChangeWithUpgradeAsync(Trial trial)
    {
        var sample = await Release.All.Single(release => release.Level == 10).BuildSampleAsync("ReplicatedCounter");
        trial.Create(3);
        foreach (var machine in trial.Machines) machine.Handler = (store, _) => Save(store, "changed");
        var counter = trial.N1.StartProgram(sample);
        trial.N2.StartProgram(sample);
        trial.N3.Configure("election.priority = 0");
        await trial.N3.StartAsync();
        await trial.SeeNothingAsync(trial.N3);
        await Poll.UntilAsync("an older member leads", () => trial.N3.Node.Replica.HasOlderLeader);
        counter.Type("5");
        await trial.SeeAsync(trial.N3);

        foreach (var machine in trial.Machines.Take(2))
        {
            await machine.RestartAsync();
            await trial.WaitUntilHealthyAsync(machine);
        }
    }

    private static Task<Bytes> CallAsync(Machine machine) => machine.Store.EnqueueAsync(Machine.Processor, "5");

    private static Bytes Save(ProcessorTransaction store, Bytes payload)
    {
        store.Put("sum", payload);
        return payload;
    }
}
