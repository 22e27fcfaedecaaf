using System.Globalization;
using System.Text;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Wal;

namespace ActorQuorum.Tests.Durability;

/// <summary>The expected content of a log: its records in order, and the state after each of them.</summary>
internal sealed class LogModel
{
    private readonly List<Action<SortedDictionary<int, Group>>> _records = [];

    public int Count => _records.Count;

    public void Add(IEnumerable<PersistRequest> batch)
    {
        foreach (PersistRequest persist in batch)
        {
            if (persist.State is { } state)
                Record(persist.Group, group => group.State = state);
            if (persist.Base is { } position)
                Record(persist.Group, group => group.Rebase(position));
            if (persist.TruncateFrom != 0)
                Record(persist.Group, group => group.Entries.RemoveAll(entry => entry.Index >= persist.TruncateFrom));
            foreach (Entry entry in persist.Entries)
                Record(persist.Group, group => group.Entries.Add(entry));
        }
    }

    /// <summary>Returns the state after the first <paramref name="count"/> records, as text.</summary>
    public string After(int count)
    {
        var groups = new SortedDictionary<int, Group>();
        foreach (Action<SortedDictionary<int, Group>> record in _records.Take(count))
            record(groups);
        return Text(groups.Select(group => (group.Key, group.Value.State, group.Value.Base, (IReadOnlyList<Entry>)group.Value.Entries)));
    }

    /// <summary>Keeps the first <paramref name="count"/> records and drops the rest, which were lost in a crash.</summary>
    public void Truncate(int count) => _records.RemoveRange(count, _records.Count - count);

    /// <summary>Formats a recovered log in the same way as <see cref="After"/>.</summary>
    public static string Text(RecoveredLog log) =>
        Text(log.Groups.Select(group => (group.Key, group.Value.State, group.Value.Base, group.Value.Entries)));

    private static string Text(IEnumerable<(int Group, HardState State, LogPosition Base, IReadOnlyList<Entry> Entries)> groups)
    {
        var text = new StringBuilder();
        foreach ((int group, HardState state, LogPosition position, IReadOnlyList<Entry> entries) in groups)
        {
            text.Append(
                CultureInfo.InvariantCulture,
                $"group {group}: {state.Term} {state.Vote} {state.Proven} behind {position.Index}/{position.Term}");
            foreach (Voter member in state.Founding)
                text.Append(CultureInfo.InvariantCulture, $" {member.Id}={member.Incarnation}");
            foreach (Entry entry in entries)
            {
                text.Append(CultureInfo.InvariantCulture, $"\n  {entry.Index}/{entry.Term} {entry.Kind} ");
                text.Append(Convert.ToHexString(entry.Payload.Span));
            }

            text.Append('\n');
        }

        return text.ToString();
    }

    private void Record(int group, Action<Group> change) => _records.Add(groups =>
    {
        if (!groups.TryGetValue(group, out Group? found))
            groups.Add(group, found = new Group());
        change(found);
    });

    private sealed class Group
    {
        public HardState State { get; set; } = HardState.Initial;

        public List<Entry> Entries { get; } = [];

        public LogPosition Base { get; private set; }

        public void Rebase(LogBase position)
        {
            Base = new LogPosition(position.Index, position.Term);
            Entries.RemoveAll(entry => position.IsReset || entry.Index <= position.Index);
        }
    }
}
