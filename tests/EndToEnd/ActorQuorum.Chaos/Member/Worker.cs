using ActorQuorum.Chaos.Histories;
using Akka.Actor;

namespace ActorQuorum.Chaos.Member;

/// <summary>A singleton or an entity. It records every message that it handles, and never checks a lease itself.</summary>
internal sealed class Worker(Journal journal, string job, long token) : UntypedActor, IWithTimers
{
    private static readonly TimeSpan s_tick = TimeSpan.FromMilliseconds(400);

    // Long enough that some pauses begin in the middle of a message.
    private static readonly TimeSpan s_workTime = TimeSpan.FromMilliseconds(50);

    private readonly string _instance = Guid.NewGuid().ToString("n")[..12];

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Timers.StartPeriodicTimer("tick", "tick", TimeSpan.Zero, s_tick);

    protected override void OnReceive(object message)
    {
        var start = Journal.Now;
        if (message is "tick") Thread.Sleep(s_workTime);
        journal.Write(new Work(job, _instance, token, start));
    }
}
