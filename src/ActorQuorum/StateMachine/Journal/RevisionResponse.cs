using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine.Journal;

/// <summary>
/// Encodes and decodes the response of a journal command that returns its revision. The revision is in the payload because clients get no
/// response header for these commands.
/// </summary>
internal static class RevisionResponse
{
    public static WriteOutcome Create(long revision)
    {
        var response = new PackedWriter().Number(revision).Written.ToArray();
        return new(null, new(response.Length, response), HasChanged: true);
    }

    public static long Read(ReadOnlyMemory<byte> response) => new PackedReader(default, response.Span).Number();
}
