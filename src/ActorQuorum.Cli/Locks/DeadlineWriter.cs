using System.IO.Pipes;
using System.Runtime.InteropServices;
using ActorQuorum.Stores;

namespace ActorQuorum.Cli.Locks;

/// <summary>
/// Sends the deadlines of a lock's lease from <c>aq lock</c> to the <see cref="DeadlineReader"/> in its <see cref="Supervisor"/> process
/// whenever they change, so that the supervisor can stop the command in time even if <c>aq</c> hangs.
/// </summary>
internal sealed class DeadlineWriter : IDisposable
{
    private readonly AnonymousPipeServerStream _pipe = new(PipeDirection.Out, HandleInheritability.Inheritable);
    private readonly Lock _gate = new();
    private readonly RenewedLease _lease;
    private readonly CancellationTokenRegistration _lostRegistration;

    public DeadlineWriter(RenewedLease lease)
    {
        _lease = lease;
        ReaderHandle = _pipe.GetClientHandleAsString();
        lease.Extended += Write;
        _lostRegistration = lease.Lost.Register(Write);
        Write();
    }

    /// <summary>The end of the pipe that a child process inherits.</summary>
    public string ReaderHandle { get; }

    /// <summary>Closes this process's copy of the reading end, after the child has started.</summary>
    public void CloseReader() => _pipe.DisposeLocalCopyOfClientHandle();

    public void Dispose()
    {
        _lease.Extended -= Write;
        _lostRegistration.Dispose();
        lock (_gate) _pipe.Dispose();
    }

    private void Write()
    {
        try
        {
            lock (_gate) _pipe.Write(MemoryMarshal.AsBytes<LeaseDeadlines>([_lease.Deadlines]));
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            // The reader has exited.
        }
    }
}
