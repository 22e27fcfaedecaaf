using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine.Appends;

/// <summary>The answer of a journal's command that tells its revision. A client gets no header for these commands.</summary>
internal static class RevisionAnswer
{
    public static WriteOutcome Create(long revision)
    {
        var answer = new PackedWriter().Number(revision).Written.ToArray();
        return new(null, new(answer.Length, answer), HasChanged: true);
    }

    public static long Read(ReadOnlyMemory<byte> answer) => new PackedReader(default, answer.Span).Number();
}
