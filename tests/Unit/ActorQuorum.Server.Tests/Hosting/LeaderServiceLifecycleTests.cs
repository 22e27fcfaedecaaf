using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.Server.Tests.Hosting;

public sealed class LeaderServiceLifecycleTests
{
    [Theory]
    [InlineData(null, "starting start started stopping stop stopped")]
    [InlineData("started", "starting start started stopping stop stopped")]
    [InlineData("stopping", "starting start started stopping stop stopped")]
    [InlineData("stop", "starting start started stopping stop stopped")]
    [InlineData("starting", "starting")]
    public async Task A_run_gets_the_calls_of_the_lifecycle_and_is_stopped_once_it_has_started(string? failingCall, string expected)
    {
        var calls = new Calls(failingCall);
        await using var app = await Replica.StartAsync(Replica.Embedded, builder => builder.Services
            .AddSingleton<TimeProvider>(new ManualTime()).AddSingleton(calls).AddLeaderHostedService<Recorder>());
        await Eventually.ShouldBeAsync(() => !calls.Names.IsEmpty, "the service starts");

        await app.StopAsync().InTime();

        string.Join(' ', calls.Names).ShouldBe(expected);
    }

    private sealed class Calls(string? failingCall)
    {
        public ConcurrentQueue<string> Names { get; } = new();

        public Task AddAsync(string name)
        {
            Names.Enqueue(name);
            return name == failingCall ? throw new InvalidOperationException(name) : Task.CompletedTask;
        }
    }

    private sealed class Recorder(Calls calls) : IHostedLifecycleService
    {
        public Task StartingAsync(CancellationToken cancellationToken) => calls.AddAsync("starting");

        public Task StartAsync(CancellationToken cancellationToken) => calls.AddAsync("start");

        public Task StartedAsync(CancellationToken cancellationToken) => calls.AddAsync("started");

        public Task StoppingAsync(CancellationToken cancellationToken) => calls.AddAsync("stopping");

        public Task StopAsync(CancellationToken cancellationToken) => calls.AddAsync("stop");

        public Task StoppedAsync(CancellationToken cancellationToken) => calls.AddAsync("stopped");
    }
}
