using ActorQuorum.Locks;
using ActorQuorum.TestKit.Cluster.Programs;
using ActorQuorum.TestKit.Programs;

namespace ActorQuorum.Proofs.Pressure;

/// <summary>
/// Two simulated applications that use <see cref="QuorumLocks"/> during a <see cref="PressureRun"/>. One holds a lock for the whole run,
/// and must never lose it because of load alone. The other acquires a new lock every second, which must succeed unless disk space is short.
/// </summary>
internal sealed class LockUsers(PressureContext context, PressureFaults faults)
{
    private static readonly TimeSpan s_timeToLive = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_pause = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long lock failures are tolerated after a fault. A client of the affected member can need five seconds to find another one
    /// (docs/reference/client-failover.md), which is the whole TTL of these locks.
    /// </summary>
    private static readonly TimeSpan s_faultGracePeriod = 2 * s_timeToLive;

    private bool _isStopping;

    public bool IsHolding { get; private set; }

    public bool IsAcquiring { get; private set; }

    private bool IsDisturbed => faults.DisturbedAt > context.Now - s_faultGracePeriod;

    public void Start()
    {
        context.Programs.Start("lock holder", HoldAsync);
        context.Programs.Start("lock taker", AcquireLocksAsync);
    }

    public void StopAcquiring() => _isStopping = true;

    private static QuorumLocks CreateLocks(ProgramProcess program, ProgramClient client) =>
        new(client.Store, new() { TimeToLive = s_timeToLive, Holder = program.Name, Time = program.Time });

    private async Task HoldAsync(ProgramProcess program, ProgramClient client)
    {
        await using var locks = CreateLocks(program, client);
        await using var held = await locks.AcquireAsync("held");
        IsHolding = true;
        while (held.IsHeld) await Task.Delay(s_pause, program.Time);
        IsHolding = false;
        if (!IsDisturbed) context.Report("HoldersKeepTheirLeases", $"a holder has lost its lock, although all members are healthy");
    }

    private async Task AcquireLocksAsync(ProgramProcess program, ProgramClient client)
    {
        IsAcquiring = true;
        for (var number = 1; !_isStopping; number++)
        {
            var startedAt = context.Now;
            var failure = await TryAcquireAsync(program, client, $"taken-{number}");
            var isSpaceShort = context.RejectedAt > startedAt - s_timeToLive;
            if (failure is null) context.Count(PressureEvent.NewLock);
            else if (!IsDisturbed && !isSpaceShort) context.Report("LocksPassABacklog", $"a free lock cannot be taken: {failure}");
            await Task.Delay(s_pause, program.Time);
        }

        IsAcquiring = false;
    }

    /// <summary>Acquires and releases a lock. Returns null on success, or else the reason for the failure.</summary>
    private async Task<string?> TryAcquireAsync(ProgramProcess program, ProgramClient client, string name)
    {
        await using var locks = CreateLocks(program, client);
        using var timeout = new CancellationTokenSource(s_timeToLive, program.Time);
        try
        {
            await using var held = await locks.AcquireAsync(name, timeout.Token);
            return null;
        }
        catch (QuorumException failure)
        {
            if (failure.Error == QuorumError.NoSpace) context.RejectedAt = context.Now;
            return failure.Message;
        }
        catch (OperationCanceledException)
        {
            return "no answer in time";
        }
    }
}
