using System.Security.Cryptography;
using ActorQuorum.Commands;

namespace ActorQuorum.Client.Calls;

/// <summary>Numbers the writes of one client (dissertation §6.3).</summary>
/// <param name="since">A log index that was committed before the first write.</param>
internal sealed class WriteSession(long since)
{
    private readonly long _id = BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long)));
    private readonly Lock _gate = new();
    private readonly LinkedList<long> _unfinished = new();
    private long _nextNumber;

    /// <summary>Returns the encoded number of a new write. Pass <paramref name="write"/> to <see cref="End"/> afterwards.</summary>
    public byte[] Begin(out LinkedListNode<long> write)
    {
        var bytes = new byte[WriteNumber.SizeBytes];
        lock (_gate)
        {
            write = _unfinished.AddLast(_nextNumber++);
            new WriteNumber(_id, write.Value, _unfinished.First!.Value, since).WriteTo(bytes);
        }

        return bytes;
    }

    public void End(LinkedListNode<long> write)
    {
        lock (_gate) _unfinished.Remove(write);
    }
}
