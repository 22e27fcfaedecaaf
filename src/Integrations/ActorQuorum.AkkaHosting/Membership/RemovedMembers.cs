using System.Globalization;
using ActorQuorum.Stores;

namespace ActorQuorum.AkkaHosting.Membership;

/// <summary>
/// An immutable, bounded list of the members that an Akka.Cluster has removed most recently, which <see cref="RemovalRecord"/> keeps in one
/// key of the store. A decision is one numbered group of members that were removed together.
/// </summary>
/// <remarks>The stored form has one line per decision, oldest first: its number followed by its members, separated by spaces.</remarks>
internal sealed class RemovedMembers
{
    /// <summary>The oldest decisions are dropped when the list has more members than this.</summary>
    public const int MaxMembers = 256;

    // At least this many decisions are kept, so that the surviving members can read a very large decision before it is dropped.
    private const int MinDecisions = 8;

    private readonly List<Decision> _decisions;
    private readonly HashSet<string> _members;

    private RemovedMembers(List<Decision> decisions)
    {
        _decisions = decisions;
        _members = [.. decisions.SelectMany(decision => decision.Members)];
    }

    public static RemovedMembers None { get; } = new([]);

    /// <summary>The number of the latest decision, or 0.</summary>
    public long Latest => _decisions is [.., var last] ? last.Number : 0;

    /// <summary>The number of the latest decision that was dropped, or 0.</summary>
    public long LatestDropped => _decisions is [var first, ..] ? first.Number - 1 : 0;

    /// <summary>Parses a store entry, and skips lines that do not start with a number.</summary>
    public static RemovedMembers From(StoreEntry? entry)
    {
        List<Decision> decisions = [];
        foreach (var line in entry?.Value.ToString().Split('\n') ?? [])
        {
            var words = line.Split(' ');
            if (long.TryParse(words[0], NumberStyles.None, CultureInfo.InvariantCulture, out var number))
                decisions.Add(new(number, words[1..]));
        }

        return new(decisions);
    }

    public bool Contains(string member) => _members.Contains(member);

    /// <summary>Returns a list with one more decision.</summary>
    public RemovedMembers Add(string[] members)
    {
        List<Decision> decisions = [.. _decisions, new(Latest + 1, members)];
        while (decisions.Count > MinDecisions && decisions.Sum(decision => decision.Members.Length) > MaxMembers) decisions.RemoveAt(0);
        return new(decisions);
    }

    public override string ToString() => string.Join('\n', _decisions.Select(decision =>
        string.Create(CultureInfo.InvariantCulture, $"{decision.Number} {string.Join(' ', decision.Members)}")));

    private sealed record Decision(long Number, string[] Members);
}
