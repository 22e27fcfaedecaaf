using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Problems.Fixtures;

internal static class Load
{
    /// <summary>Writes through a member until a check has ended. A member with a problem may refuse the writes.</summary>
    public static async Task WriteDuringAsync(this Machine machine, Task check)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (!check.IsCompleted)
        {
            var error = await Record.ExceptionAsync(() => machine.Store.PutAsync("load", "value"));
            error?.ShouldBeOfType<QuorumException>();
            await pace.WaitForNextTickAsync();
        }

        await check;
    }

    /// <summary>Puts a key, and waits until all members have applied it.</summary>
    public static async Task PutOnAllAsync(this Trial trial, string key)
    {
        await trial.N1.Store.PutAsync(key, "value");
        foreach (var machine in trial.Machines) await machine.WaitForKeyAsync(key);
    }

    public static Task WaitForKeyAsync(this Machine machine, string key) => Poll.UntilAsync(
        $"{machine.Member.Name} has {key}", async () => await machine.Store.GetAsync(key, Consistency.Serializable) is not null);
}
