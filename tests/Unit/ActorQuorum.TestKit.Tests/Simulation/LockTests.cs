using ActorQuorum.TestKit.Programs;

namespace ActorQuorum.TestKit.Tests.Simulation;

public sealed class LockTests
{
    [Theory]
    [InlineData(nameof(Task.Run))]
    [InlineData(nameof(Task.ConfigureAwait))]
    [InlineData(nameof(CancellationTokenSource.CancelAsync))]
    public void A_program_that_uses_the_thread_pool_fails_the_run(string method)
    {
        var run = new SimulationRun(new() { Seed = 1, Nodes = 1, Faults = [], Duration = TimeSpan.FromSeconds(1) });
        run.Add(new ThreadPoolUser(run.Programs, method));
        Should.Throw<GuaranteeViolationException>(() => run.Execute()).Guarantee.ShouldBe("OneThread");
    }

    private sealed class ThreadPoolUser(ProgramSet programs, string method) : IWorkload
    {
        private readonly TaskCompletionSource _hasRun = new();

        public void Start() => programs.Start("user", async (program, _) =>
        {
            using var source = new CancellationTokenSource();
            source.Token.Register(_hasRun.SetResult);
            switch (method)
            {
                case nameof(Task.Run): await Task.Run(source.Cancel); break;
                case nameof(CancellationTokenSource.CancelAsync): await source.CancelAsync(); break;
                default:
                    await program.DelayAsync(TimeSpan.FromMilliseconds(10)).ConfigureAwait(false);
                    _hasRun.SetResult();
                    break;
            }
        });

        public void Finish(double withinSeconds) => _hasRun.Task.Wait(TimeSpan.FromSeconds(withinSeconds)).ShouldBeTrue();
    }
}
