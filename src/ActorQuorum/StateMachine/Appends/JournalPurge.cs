using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine.Appends;

/// <summary>
/// <see cref="CommandKind.PurgeJournal"/>: asks the members to remove deleted events from their files (docs/internals/storage.md,
/// "Purging"). The first command only makes a revision, and answers with it. The sender then repeats the command with that revision,
/// until the answer names no member. So the state need not remember a purge.
/// </summary>
/// <param name="Keys">A journal that the sender may write.</param>
/// <param name="Revision">All that was deleted before this revision must go. Zero in the first command.</param>
internal sealed record JournalPurge(PersistenceKeys Keys, long Revision)
{
    /// <summary>The leader's list of the members that have not finished. It is the answer.</summary>
    public ReadOnlyMemory<byte> Report { get; private init; }

    /// <summary>Returns null if the request is malformed.</summary>
    public static JournalPurge? Read(ReadOnlyMemory<byte> request)
    {
        try
        {
            var reader = new PackedReader(default, request.Span);
            var prefix = reader.Text();
            var revision = reader.Number();
            var report = request[^reader.Rest.Length..];
            return PersistenceKeys.IsName(prefix) && revision >= 0 ? new(new(prefix), revision) { Report = report } : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>Returns a copy of a command with the leader's report.</summary>
    public static ReadOnlyMemory<byte> AddReport(ReadOnlyMemory<byte> command, IEnumerable<string> unfinished)
    {
        var report = new PackedWriter();
        foreach (var name in unfinished) report.Text(name);
        return (byte[])[.. command.Span, .. report.Written];
    }

    public static List<string> ReadReport(ReadOnlySpan<byte> answer)
    {
        var reader = new PackedReader(default, answer);
        List<string> unfinished = [];
        while (!reader.IsAtEnd) unfinished.Add(reader.Text());
        return unfinished;
    }

    public PackedWriter Encode() => new PackedWriter().Text(Keys.Prefix).Number(Revision);

    /// <summary>A compaction keeps the tombstones of its own revision, so it needs a later one. A full store refuses a plain put.</summary>
    public WriteOutcome Begin(IKeyIndex index, long revision)
    {
        index.Put(Keys.Key('z').Span, PackedWriter.Empty.Memory, revision);
        return RevisionAnswer.Create(revision);
    }
}
