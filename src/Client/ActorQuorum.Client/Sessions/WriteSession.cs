using ActorQuorum.Commands;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Client.Sessions;

/// <summary>
/// Numbers the writes of one client, so that the cluster applies a retried write only once (the client sessions of the Raft dissertation,
/// §6.3). Each write carries the session's ID, its own sequence number, and the lowest number that is still unfinished, below which the
/// cluster can discard its saved results.
/// </summary>
/// <param name="since">A log index that was committed before the first write.</param>
internal sealed class WriteSession(long since)
{
    private readonly long _id = (long)Scheduler.NewId();
    private readonly Lock _gate = new();
    private readonly LinkedList<long> _unfinished = new();
    private long _nextNumber;

    /// <summary>Numbers a new write. Dispose the result when the write will no longer be retried.</summary>
    public Write Begin()
    {
        var bytes = new byte[WriteNumber.SizeBytes];
        lock (_gate)
        {
            var listNode = _unfinished.AddLast(_nextNumber++);
            new WriteNumber(_id, listNode.Value, _unfinished.First!.Value, since).WriteTo(bytes);
            return new(this, listNode, bytes);
        }
    }

    internal sealed class Write(WriteSession session, LinkedListNode<long> listNode, byte[] bytes) : IDisposable
    {
        public WriteSession Session => session;

        /// <summary>The encoded <see cref="WriteNumber"/>, which is sent with each attempt.</summary>
        public byte[] Bytes => bytes;

        public void Dispose()
        {
            lock (session._gate) listNode.List?.Remove(listNode);
        }
    }
}
