namespace ActorQuorum.JournalFormats;

/// <summary>
/// Encodes and decodes the response of a journal command that returns its revision. The revision is in the payload because clients get no
/// response header for these commands.
/// </summary>
internal static class RevisionResponse
{
    public static byte[] Encode(long revision) => new PackedWriter().Number(revision).Written.ToArray();

    public static long Read(ReadOnlyMemory<byte> response) => new PackedReader(default, response.Span).Number();
}
