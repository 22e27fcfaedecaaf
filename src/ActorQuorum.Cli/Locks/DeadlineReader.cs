using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Microsoft.Win32.SafeHandles;

namespace ActorQuorum.Cli.Locks;

/// <summary>
/// Runs in the <see cref="Supervisor"/> process of <c>aq lock</c>, and receives the deadlines of the lock's lease through a pipe from the
/// parent's <see cref="DeadlineWriter"/>. There are two deadlines: when the lease is at risk and the command should stop, and when it is
/// lost. They are <see cref="Stopwatch"/> timestamps, which all processes share on Linux.
/// </summary>
internal sealed partial class DeadlineReader
{
    private const int SetDescriptorFlags = 2;
    private const int CloseOnExec = 1;

    private readonly LeaseDeadlines[] _buffer = new LeaseDeadlines[256];
    private readonly Lock _gate = new();
    private readonly TimeSpan _grace;
    private LeaseDeadlines _deadlines;

    /// <summary>Reads the first deadlines, and keeps reading until this process exits.</summary>
    /// <param name="handle">The inherited end of the pipe.</param>
    /// <param name="grace">The longest time for which the lease still counts as held after the writing process has died.</param>
    public DeadlineReader(string handle, TimeSpan grace)
    {
        _grace = grace;
        var descriptor = int.Parse(handle, CultureInfo.InvariantCulture);
        _ = FileControl(descriptor, SetDescriptorFlags, CloseOnExec);
        var pipe = new FileStream(new SafeFileHandle(descriptor, ownsHandle: true), FileAccess.Read, bufferSize: 0);
        if (TryRead(pipe)) new Thread(() => ReadToEnd(pipe)) { IsBackground = true }.Start();
    }

    /// <summary>Set whenever the deadlines change.</summary>
    public ChangeSignal Changed { get; } = new();

    public bool IsAtRisk => GetTimeUntilAtRisk() <= TimeSpan.Zero;

    public bool IsLost => GetTimeUntilLost() <= TimeSpan.Zero;

    public TimeSpan GetTimeUntilAtRisk()
    {
        lock (_gate) return Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), _deadlines.AtRisk);
    }

    public TimeSpan GetTimeUntilLost()
    {
        lock (_gate) return Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), _deadlines.Lost);
    }

    private void ReadToEnd(FileStream pipe)
    {
        while (TryRead(pipe))
        {
        }
    }

    private bool TryRead(FileStream pipe)
    {
        // A pipe does not split small writes, so each read returns whole messages.
        var bytes = MemoryMarshal.AsBytes(_buffer.AsSpan());
        var messages = MemoryMarshal.Cast<byte, LeaseDeadlines>(bytes[..pipe.Read(bytes)]);
        var graceEnd = Stopwatch.GetTimestamp() + (long)(_grace.TotalSeconds * Stopwatch.Frequency);
        lock (_gate)
        {
            // End of input means that aq has died: the lease is at risk immediately, and lost after the grace period at the latest.
            _deadlines = messages.IsEmpty ? new(AtRisk: 0, Math.Min(_deadlines.Lost, graceEnd)) : messages[^1];
        }

        Changed.Set();
        return !messages.IsEmpty;
    }

    [LibraryImport("libc", EntryPoint = "fcntl")]
    private static partial int FileControl(int descriptor, int command, nint argument);
}
