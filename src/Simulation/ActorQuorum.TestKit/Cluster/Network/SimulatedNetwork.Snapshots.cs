using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.TestKit.Cluster.Network;

// Simulates snapshot transfers between nodes, in which a connection can break, a chunk can be corrupted in transit, or the sender can
// misread a chunk from its disk.
internal sealed partial class SimulatedNetwork
{
    /// <summary>
    /// The bandwidth for snapshot chunks: 100 Mbit/s. All other messages are small, so their transmission time is ignored.
    /// </summary>
    private const double BytesPerMillisecond = 12_500;

    /// <summary>
    /// The number of times that each link's connection has broken. A message is lost if this number changes while it is in flight.
    /// </summary>
    private readonly Dictionary<(MemberId From, MemberId To), int> _cutConnections = [];

    /// <summary>The rate at which snapshot messages break their connection. All snapshot messages in flight are then lost.</summary>
    public int SnapshotCutPerThousand { get; set; }

    public int CorruptedPerThousand { get; set; }

    /// <summary>
    /// The rate at which the sender misreads a chunk. The chunk's checksum then matches, but the snapshot's hash does not.
    /// </summary>
    public int MisreadPerThousand { get; set; }

    /// <summary>
    /// Sends a message of a snapshot transfer. A chunk has a transmission time, which delays all later messages on the link.
    /// </summary>
    private bool SendSnapshot(NetworkEndpoint source, NetworkEndpoint target, PeerMessage message)
    {
        if (Links.Chance(SnapshotCutPerThousand))
        {
            var link = (source.Id, target.Id);
            _cutConnections[link] = _cutConnections.GetValueOrDefault(link) + 1;
            coverage.SnapshotsCut++;
            Recorder?.Sent(source.Id, target.Id, message, delay: null);
            return true;
        }

        if (TryLose(source, target, message)) return true;
        var outgoing = message is SnapshotChunk chunk ? MaybeCorrupt(chunk) : message;
        DeliverInOrder(source, target, outgoing, Rules.GetDelay(source.Name, target.Name, message));
        return true;
    }

    private SnapshotChunk MaybeCorrupt(SnapshotChunk chunk)
    {
        if (Links.Chance(CorruptedPerThousand)) return Corrupt(chunk);
        return Links.Chance(MisreadPerThousand) ? Misread(chunk) : chunk;
    }

    /// <summary>Flips one bit before the checksum is computed.</summary>
    private SnapshotChunk Misread(SnapshotChunk chunk)
    {
        coverage.ChunksMisread++;
        var bitIndex = simulation.Random.Below(chunk.Bytes.Length * 8L);
        var bytes = chunk.Bytes.ToArray();
        bytes[bitIndex / 8] ^= (byte)(1 << (int)(bitIndex % 8));
        return chunk with { Bytes = bytes, Crc = SnapshotChunks.ComputeCrc(chunk.Offset, bytes) };
    }

    /// <summary>Flips one bit in the data or in its checksum.</summary>
    private SnapshotChunk Corrupt(SnapshotChunk chunk)
    {
        coverage.ChunksDamaged++;
        var bitIndex = simulation.Random.Below((chunk.Bytes.Length + sizeof(uint)) * 8L);
        if (bitIndex < sizeof(uint) * 8) return chunk with { Crc = chunk.Crc ^ (1U << (int)bitIndex) };
        var bytes = chunk.Bytes.ToArray();
        bytes[(bitIndex / 8) - sizeof(uint)] ^= (byte)(1 << (int)(bitIndex % 8));
        return chunk with { Bytes = bytes };
    }
}
