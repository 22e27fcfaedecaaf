using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Members;

namespace ActorQuorum.Core.Raft.Log;

/// <summary>
/// All cluster configurations in the Raft log, starting with the initial ("founding") configuration at index zero. A configuration takes
/// effect as soon as it is appended, and is rolled back if truncated (Raft §6).
/// </summary>
internal sealed class MembershipHistory(Membership founding)
{
    private readonly List<(long Index, Membership Membership)> _configurations = [(0, founding)];
    private ImmutableArray<Voter> _compactedInitialMembers = [];

    /// <summary>The latest configuration in the log, committed or not.</summary>
    public Membership Latest => _configurations[^1].Membership;

    /// <summary>The index of <see cref="Latest"/>; zero for the initial configuration.</summary>
    public long LatestIndex => _configurations[^1].Index;

    /// <summary>
    /// The cluster's initial members, from the first source that has them: the latest entry that forced a new single-member cluster
    /// (<see cref="ClusterOfOne"/>), the list saved from a snapshot or a compaction, or the first configuration entry in the log.
    /// </summary>
    public ImmutableArray<Voter> Founders
    {
        get
        {
            for (var i = _configurations.Count - 1; i > 0; i--)
                if (_configurations[i].Membership.IsFoundedAt(_configurations[i].Index))
                    return _configurations[i].Membership.Voters;
            if (!_compactedInitialMembers.IsEmpty) return _compactedInitialMembers;
            return _configurations.Count > 1 ? _configurations[1].Membership.Voters : [];
        }
    }

    /// <summary>Returns the latest configuration up to <paramref name="commitIndex"/>.</summary>
    public Membership CommittedAt(long commitIndex) => _configurations[FindLatestUpTo(commitIndex)].Membership;

    /// <summary>Returns the index of the latest committed configuration, or zero.</summary>
    public long CommittedIndexAt(long commitIndex) => _configurations[FindLatestUpTo(commitIndex)].Index;

    public void Appended(Entry entry)
    {
        if (entry.Kind != EntryKind.Configuration) return;
        Invariant.Check(entry.Index > LatestIndex, $"the configuration at entry {entry.Index} was appended after the one at {LatestIndex}");
        _configurations.Add((entry.Index, Membership.Decode(entry.Payload.Span)));
    }

    public void TruncatedFrom(long index)
    {
        var oldest = _configurations[0].Index;
        Invariant.Check(index > oldest, $"a truncation from entry {index} would remove the committed configuration at entry {oldest}");
        _configurations.RemoveAll(c => c.Index >= index);
    }

    /// <summary>
    /// Sets the initial configuration when the cluster is bootstrapped, unless a newer configuration was restored from a snapshot.
    /// </summary>
    public void SetFoundingMembership(Membership membership)
    {
        if (_configurations[0].Index == 0) _configurations[0] = (0, membership.WithLineage(_configurations[0].Membership.Lineage));
    }

    /// <summary>
    /// Starts a new history with the configuration in a snapshot. If the snapshot has none, or is a "seed" (a restored backup that a new
    /// cluster starts from), the initial configuration applies instead, with the seed's lineage.
    /// </summary>
    public void Restart(SnapshotMetadata metadata)
    {
        var hasNone = metadata.IsSeed || metadata.Membership.Members.IsEmpty;
        var membership = hasNone ? _configurations[0].Membership.WithLineage(metadata.Membership.Lineage) : metadata.Membership;
        _configurations.Clear();
        _configurations.Add((metadata.IsSeed ? 0 : metadata.Index, membership));
        _compactedInitialMembers = metadata.Founding;
    }

    /// <summary>
    /// Updates the history after a compaction. Only the latest configuration up to <paramref name="index"/> is still needed.
    /// </summary>
    public void CompactedTo(long index)
    {
        _compactedInitialMembers = Founders;
        _configurations.RemoveRange(0, FindLatestUpTo(index));
    }

    /// <summary>Returns the list position of the latest configuration up to a log index, or else of the oldest configuration.</summary>
    private int FindLatestUpTo(long index)
    {
        var position = _configurations.Count - 1;
        while (position > 0 && _configurations[position].Index > index) position--;
        return position;
    }
}
