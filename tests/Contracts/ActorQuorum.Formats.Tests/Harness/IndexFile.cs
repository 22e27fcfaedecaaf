using System.Buffers.Binary;
using ActorQuorum.StateMachine.Lsm.SortedRuns;

namespace ActorQuorum.Formats.Tests.Harness;

internal static class IndexFile
{
    /// <summary>A file of the first format has no header.</summary>
    public static int ReadFormat(string path)
    {
        var bytes = File.ReadAllBytes(path).AsSpan();
        if (!bytes.StartsWith(SSTableWriter.Magic)) return SSTableMetadata.FirstFormat;
        return BinaryPrimitives.ReadInt32LittleEndian(bytes[SSTableWriter.Magic.Length..]);
    }
}
