using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;

namespace ActorQuorum.StateMachine;

/// <summary>
/// Turns the versions of a backup or a transfer into index files, within little memory. They arrive by key, newest first. Each piece
/// becomes a run below the previous one, which is right even if a piece ends within a key.
/// </summary>
/// <param name="store">Gets the files.</param>
/// <param name="values">Gets the large values.</param>
/// <param name="head">The head of the state.</param>
/// <param name="earlier">The snapshot that the versions continue, or null if they are complete.</param>
/// <param name="current">The node's state. Values that it has too are not written again.</param>
internal sealed class IndexImport(ValueStore store, ValueCopier values, StateHead head, FileList? earlier, KeyIndexRoot? current = null)
{
    private readonly RunStack _files = new(store);
    private readonly List<KeyVersion> _piece = [];
    private readonly Dictionary<long, int> _keysByLease = new(earlier?.KeysByLease ?? []);
    private readonly KeySizes _empty = new() { MinDiskBytes = store.Options.InlineBytes + 1 };
    private StoredBytes _latest = new(earlier?.Sizes.LatestBytes ?? 0, earlier?.Sizes.LatestDiskBytes ?? 0);
    private long _pieceBytes;

    /// <summary>Called with an upper bound for the size of each new index file.</summary>
    public Action<long>? MakeRoom { get; init; }

    /// <summary>Whether the import has all that a transfer since this revision leaves out.</summary>
    public bool HasUpTo(long revision) => revision <= (earlier?.Head.Revision ?? 0);

    public void Add(KeyVersion version)
    {
        if (HasUpTo(version.ModRevision)) return;
        if (_empty.BelongsOnDisk(version)) version.MoveTo(store, Place(version).Location);
        var isSameKey = _piece is [.., var last] && last.HasKey(version.Key);
        if (isSameKey && _pieceBytes < _files.RunBytes)
        {
            _piece[^1].LinkOlder(version);
        }
        else
        {
            EndKey(isSameKey ? version : null);
            if (_pieceBytes >= _files.RunBytes) WritePiece();
            if (!isSameKey) Count(version, sign: 1);
        }

        _piece.Add(version);
        _pieceBytes += _empty.Measure(version, withKey: true).Keys;
    }

    /// <summary>Makes all files durable.</summary>
    public FileList Complete()
    {
        EndKey(next: null);
        WritePiece();
        values.Complete();
        var runs = new RunSet([.. _files.Runs.All, .. earlier?.Runs.All ?? []]);
        var history = runs.All.Aggregate(default(StoredBytes), (sum, run) => sum + run.MeasureHistory(head.Compacted));
        var sizes = (_empty with { LatestBytes = _latest.Keys, LatestDiskBytes = _latest.Values }).WithHistory(history);
        return new(head, runs, sizes, head.Compacted, _keysByLease);
    }

    /// <inheritdoc cref="RunStack.Release"/>
    public void Release() => _files.Release();

    private ValueReference Place(KeyVersion version) =>
        FindKnown(version) is { } known && values.TryShare(known, version.Value.Span) ? known : values.Add(version.Value.Span);

    private ValueReference? FindKnown(KeyVersion version)
    {
        try
        {
            return current is { } index && version.ModRevision <= index.Revision
                && index.TryFind(version.Key, version.ModRevision, out var found) ? found.Newest.Reference : null;
        }
        catch (ValueUnavailableException)
        {
            return null;
        }
    }

    /// <summary>Tells the last key's versions what lies below them: the next piece, or else the earlier snapshot.</summary>
    private void EndKey(KeyVersion? next)
    {
        if (_piece is not [.., var oldest] || (next ?? earlier?.Runs.FindLive(oldest.Key)) is not { IsLive: true } below) return;
        if (next is null) Count(below, sign: -1);
        oldest.LinkOlder(below);
        oldest.DropOlder();
        for (var i = _piece.Count - 1; i >= 0 && _piece[i].HasKey(oldest.Key); i--) _piece[i].CoversLive = true;
    }

    private void Count(KeyVersion newest, int sign)
    {
        if (!newest.IsLive) return;
        var size = _empty.Measure(newest, withKey: true);
        _latest = sign > 0 ? _latest + size : _latest - size;
        if (newest.Lease != 0 && (_keysByLease[newest.Lease] = _keysByLease.GetValueOrDefault(newest.Lease) + sign) == 0)
            _keysByLease.Remove(newest.Lease);
    }

    private void WritePiece()
    {
        var tree = new KeyIndexBuilder(_empty.MinDiskBytes);
        for (var i = 0; i < _piece.Count; i++)
            if (i == 0 || _piece[i - 1].Older is null)
                tree.Add(_piece[i].Key, _piece[i]);
        MakeRoom?.Invoke(_pieceBytes);
        _files.Add(new(tree.Build(head.Revision, head.Compacted, head.Gaps, leases: []).Current), isNewest: false);
        _piece.Clear();
        _pieceBytes = 0;
    }
}
