using ActorQuorum.Commands;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// The request of <see cref="CommandKind.PurgeJournal"/>, which makes every member physically remove deleted journal events from its files.
/// </summary>
/// <remarks>
/// The first command only creates a revision and returns it. The sender then polls by resending the command with that revision, until the
/// response lists no unfinished member. The replicated state therefore does not need to remember a purge.
/// </remarks>
/// <param name="Keys">A journal for which the sender has write permission.</param>
/// <param name="Revision">Everything deleted before this revision must be removed. Zero in the first command.</param>
internal sealed record JournalPurge(PersistenceKeys Keys, long Revision)
{
    /// <summary>
    /// The encoded names of the members that have not finished. The leader adds them to the command, and they become its response.
    /// </summary>
    public ReadOnlyMemory<byte> Report { get; private init; }

    /// <summary>Returns null if the request is malformed.</summary>
    public static JournalPurge? Read(ReadOnlyMemory<byte> request) => PackedReader.TryParse<JournalPurge>(request, static (ref reader) =>
    {
        var purge = new JournalPurge(reader.Keys(), reader.Number()) { Report = reader.Memory(reader.Rest.Length) };
        return purge.Revision >= 0 ? purge : null;
    });

    /// <summary>Returns a copy of a command with the leader's report.</summary>
    public static ReadOnlyMemory<byte> AddReport(ReadOnlyMemory<byte> command, IEnumerable<string> unfinished)
    {
        var report = new PackedWriter();
        foreach (var name in unfinished) report.Text(name);
        return (byte[])[.. command.Span, .. report.Written];
    }

    public static List<string> ReadReport(ReadOnlySpan<byte> response)
    {
        var reader = new PackedReader(default, response);
        List<string> unfinished = [];
        while (!reader.IsAtEnd) unfinished.Add(reader.Text());
        return unfinished;
    }

    public PackedWriter Encode() => new PackedWriter().Text(Keys.Prefix).Number(Revision);
}
