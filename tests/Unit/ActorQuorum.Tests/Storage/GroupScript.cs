using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Wal;

namespace ActorQuorum.Tests.Durability;

/// <summary>Creates the valid sequence of batches that the core of one group would send.</summary>
internal sealed class GroupScript(int group)
{
    private static readonly ImmutableArray<Voter> Members = [new(new MemberId(7), 70), new(new MemberId(8), 80)];

    private long _term;
    private long _lastIndex;
    private long _sequence;

    public GroupScript(int group, RecoveredGroup? recovered)
        : this(group)
    {
        _term = recovered?.State.Term ?? 0;
        _lastIndex = recovered?.LastIndex ?? 0;
    }

    public long LastIndex => _lastIndex;

    /// <summary>
    /// Returns a batch with entries of a given size, and optionally a new term and a truncation. The first batch always has a new term.
    /// </summary>
    public PersistRequest Next(int entries, int commandBytes = 5, bool newTerm = false, long truncateFrom = 0)
    {
        HardState? state = null;
        if (newTerm || _term == 0)
        {
            _term++;
            state = new HardState(_term, new MemberId((ulong)(_term % 3)), _term % 2 == 0, _term % 4 == 1 ? Members : []);
        }

        if (truncateFrom != 0)
            _lastIndex = truncateFrom - 1;
        var builder = ImmutableArray.CreateBuilder<Entry>();
        for (int i = 0; i < entries; i++)
            builder.Add(new Entry(++_lastIndex, _term, (EntryKind)(_lastIndex % 3), Command(_lastIndex, commandBytes)));
        return new PersistRequest(group, state, truncateFrom, builder.ToImmutable(), _lastIndex, 0, ++_sequence, []);
    }

    /// <summary>Returns a batch in which a snapshot replaces the entries up to the given index.</summary>
    public PersistRequest Rebase(long index, long term = 1) =>
        new(group, null, 0, [], _lastIndex, 0, ++_sequence, []) { Base = new LogBase(index, term, IsReset: false) };

    /// <summary>Returns a batch in which a leader's snapshot replaces the whole log.</summary>
    public PersistRequest Reset(long index, long term) =>
        new(group, null, 0, [], _lastIndex = index, 0, ++_sequence, []) { Base = new LogBase(index, term, IsReset: true) };

    private static byte[] Command(long index, int length)
    {
        byte[] bytes = new byte[length];
        for (int i = 0; i < length; i++)
            bytes[i] = (byte)((index * 31) + i);
        return bytes;
    }
}
