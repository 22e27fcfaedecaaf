using ActorQuorum.Platform;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Tests.Journals.Fakes;

/// <summary>The base of tests that use a <see cref="FakeJournal"/> on one thread, in virtual time.</summary>
public abstract class VirtualTimeTests
{
    private protected FakeJournal Journal { get; set; } = Create(FeatureLevel.Current);

    private protected static FakeJournal Create(int level) => new(new(1), level) { Keys = [new("j")] };

    private protected static void Run(Func<Task> test) => FakeJournal.Run(seed: 1, rounds: 1, _ => test());

    private protected static Task PassAsync(double seconds, CancellationToken stop = default) =>
        Task.Delay(TimeSpan.FromSeconds(seconds), Scheduler.Time, stop);

    /// <summary>Returns null if the task succeeds. Any exception other than a <see cref="QuorumException"/> fails the test.</summary>
    private protected static async Task<QuorumError?> GetErrorAsync(Task task) =>
        await FakeJournal.SucceedsAsync(task) ? null : ((QuorumException)task.Exception!.InnerException!).Error;
}
