using System.Buffers.Binary;
using ActorQuorum.StateMachine.Runs;

namespace ActorQuorum.Formats.Tests.Harness;

internal static class IndexFile
{
    /// <summary>A file of the first format has no header.</summary>
    public static int ReadFormat(string path)
    {
        var bytes = File.ReadAllBytes(path).AsSpan();
        if (!bytes.StartsWith(KeyFileWriter.Magic)) return KeyFileSummary.FirstFormat;
        return BinaryPrimitives.ReadInt32LittleEndian(bytes[KeyFileWriter.Magic.Length..]);
    }
}
