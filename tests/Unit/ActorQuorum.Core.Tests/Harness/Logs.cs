using ActorQuorum.Core.Raft.Log;

namespace ActorQuorum.Core.Tests.Harness;

/// <summary>Creates logs from the notation of the Raft paper, which lists only the term of each entry.</summary>
internal static class Logs
{
    public static List<Entry> Of(params long[] terms) => [.. terms.Select((term, i) => CreateEntry(i + 1, term))];

    public static Entry CreateEntry(long index, long term) => new(index, term, EntryKind.Command, Payload(index * 1000 + term));

    public static string Text(IEnumerable<Entry> entries) =>
        string.Join(' ', entries.Select(e => $"{e.Index}:{e.Term}:{e.Kind}:{Convert.ToHexString(e.Payload.Span)}"));

    public static byte[] Payload(long number) => BitConverter.GetBytes(number);
}
