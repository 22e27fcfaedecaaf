using System.Collections.Immutable;
using System.Globalization;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.TraceRunner;

/// <summary>The nodes of a trace, and the initial content of their disks.</summary>
internal sealed class TraceNodes
{
    private const int MaxNodes = 9;
    private const int MaxEntries = 1000;

    private readonly List<(string Name, bool IsFresh, long Term, long[] LogTerms)> _nodes = [];
    private int _joining;

    public int AppendBytes { get; private set; } = 1 << 20;

    public int Trailing { get; private set; } = MaxEntries;

    public int Count => _nodes.Count;

    /// <summary>The number of initial members.</summary>
    public int Founders => _nodes.Count - _joining;

    public IEnumerable<string> Names => _nodes.Select(n => n.Name);

    public string GetName(MemberId id) => _nodes[(int)id.Value - 1].Name;

    public int GetNumber(string name)
    {
        var at = _nodes.FindIndex(n => n.Name == name);
        return at >= 0 ? at + 1 : throw new TraceException($"no node is named '{name}'; there are: {string.Join(' ', Names)}");
    }

    /// <summary><c>add-nodes COUNT|NAME... [log=(INDEX[-INDEX]:TERM ...)] [term=TERM] [fresh] [append-bytes=N] [trailing=N]</c></summary>
    public IEnumerable<string> Add(TraceCommand command)
    {
        var isFresh = command.Flag("fresh");
        var logText = command.Option("log");
        var termText = command.Option("term");
        if (command.Option("append-bytes") is { } bytes) AppendBytes = (int)Number(bytes, 1 << 20);
        if (command.Option("trailing") is { } trailing) Trailing = (int)Number(trailing, MaxEntries);
        if (isFresh && (logText ?? termText) is not null)
            throw new TraceException("a fresh node has an empty disk, so log= and term= are not allowed");
        var log = LogTerms(logText ?? "()");
        var lastTerm = log.Append(0).Max();
        var term = termText is null ? lastTerm : Number(termText, long.MaxValue);
        if (term < lastTerm) throw new TraceException($"term={term} is below the term {lastTerm} of the last entry");
        foreach (var name in NewNames(command))
        {
            _nodes.Add((name, isFresh, term, log));
            yield return isFresh ? $"{name} has an empty disk" : $"{name} holds {TraceText.Durable(term, Entries(log))}";
        }
    }

    public void AddJoining(string name)
    {
        if (!IsName(name) && (name.Length != 1 || !char.IsAsciiDigit(name[0])))
            throw new TraceException($"'{name}' is not a valid name: use a letter followed by letters and digits, or a single digit");
        if (Count == MaxNodes) throw new TraceException($"a trace can have at most {MaxNodes} nodes");
        _nodes.Add((name, true, 0, []));
        _joining++;
    }

    public bool Has(string name) => _nodes.Exists(n => n.Name == name);

    public DurableState GetDurableState(int number)
    {
        var node = _nodes[number - 1];
        if (node.IsFresh) return DurableState.Empty;
        return new(new(node.Term, MemberId.None, true, CoreCluster.View(Count)), Entries(node.LogTerms));
    }

    public static long Number(string word, long max) =>
        long.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number <= max
            ? number
            : throw new TraceException($"'{word}' is not a number from 0 to {max}");

    private List<string> NewNames(TraceCommand command)
    {
        var names = new List<string> { command.Next("the number of nodes, or their names") };
        while (command.TryNext() is { } name) names.Add(name);
        command.End();
        if (names.Count == 1 && char.IsAsciiDigit(names[0][0]))
            names = [.. Enumerable.Range(Count + 1, (int)Number(names[0], MaxNodes)).Select(n => $"{n}")];
        else if (names.Find(n => !IsName(n)) is { } bad)
            throw new TraceException(
                $"'{bad}' is not a valid name: use a letter followed by letters and digits, or pass only the number of nodes");
        if (Count + names.Count > MaxNodes) throw new TraceException($"a trace can have at most {MaxNodes} nodes");
        for (var i = 0; i < names.Count; i++)
        {
            if (Names.Concat(names.Take(i)).Contains(names[i])) throw new TraceException($"there is already a node '{names[i]}'");
        }

        return names;
    }

    private static bool IsName(string word) => char.IsAsciiLetter(word[0]) && word.All(char.IsAsciiLetterOrDigit);

    /// <summary>Creates log entries with these terms. The first entry is always the initial configuration.</summary>
    private List<Entry> Entries(long[] terms) =>
    [
        .. terms.Select((term, i) => i == 0
            ? new Entry(1, term, EntryKind.Configuration, new Membership(CoreCluster.View(Count)).Encode())
            : new Entry(i + 1, term, EntryKind.Command, ReadOnlyMemory<byte>.Empty)),
    ];

    private static long[] LogTerms(string text)
    {
        if (text is not ['(', .., ')']) throw new TraceException($"'log={text}' is not a log such as log=(1-3:1 4:2)");
        var terms = ImmutableArray.CreateBuilder<long>();
        foreach (var run in text[1..^1].Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            if (run.Split(':') is not [var indices, var termText] || indices.Split('-') is not { Length: 1 or 2 } range)
                throw new TraceException($"'{run}' is not a run of entries such as 4:2 or 1-3:1");
            var (first, last) = (Number(range[0], MaxEntries), Number(range[^1], MaxEntries));
            if (first != terms.Count + 1 || last < first) throw new TraceException($"'{run}' does not follow entry {terms.Count}");
            var term = Number(termText, long.MaxValue);
            if (term == 0 || term < terms.LastOrDefault())
                throw new TraceException($"the terms in a log must begin at 1 and never decrease: '{run}'");
            for (var index = first; index <= last; index++) terms.Add(term);
        }

        return [.. terms];
    }
}
