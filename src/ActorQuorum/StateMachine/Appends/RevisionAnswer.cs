using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine.Appends;

/// <summary>
/// Encodes and decodes the response of a journal command that returns its revision. The revision is in the payload because clients get no
/// response header for these commands.
/// </summary>
internal static class RevisionAnswer
{
    public static WriteOutcome Create(long revision)
    {
        var answer = new PackedWriter().Number(revision).Written.ToArray();
        return new(null, new(answer.Length, answer), HasChanged: true);
    }

    public static long Read(ReadOnlyMemory<byte> answer) => new PackedReader(default, answer.Span).Number();
}
