using System.Collections.Immutable;
using ActorQuorum.Commands;

namespace ActorQuorum.JournalFormats;

/// <summary>One of the clusters of a journal.</summary>
/// <param name="Id">A random number. A restored cluster keeps it.</param>
/// <param name="Name">The name used in configuration and in error messages.</param>
/// <param name="Endpoints">The client addresses, separated by commas. Empty if applications must configure them.</param>
internal sealed record JournalCluster(long Id, string Name, string Endpoints);

/// <summary>
/// A move: the transfer of write ownership of some slices from one cluster to a newer one. Their existing events stay where they are.
/// </summary>
/// <param name="From">The number of the cluster that seals the slices.</param>
/// <param name="To">The number of the cluster that continues them.</param>
/// <param name="Slices">The slices.</param>
/// <param name="LeavesData">
/// False if the source had no keys of the journal, so that readers never need to query it for these slices.
/// </param>
internal sealed record SliceMove(int From, int To, ImmutableArray<int> Slices, bool LeavesData);

/// <summary>
/// The shard map of an Akka.Persistence journal that spans several clusters. It records which clusters hold the events of each slice (one
/// of 1,024 groups of persistence IDs). Every cluster stores a copy, and journal clients route by it.
/// </summary>
/// <remarks>
/// All slices begin in cluster 0. Moves are first planned and then sealed in order: as in Delos, the source stops accepting writes for the
/// slices, and the target continues them. Each step creates a new version that only one cluster can decide: cluster 0 decides a plan, and a
/// move's source decides its seal. Equal versions therefore have equal content, and any process may copy a version to any cluster.
/// </remarks>
internal sealed class JournalMap
{
    public const string FirstClusterName = "first";
    public const int MaxClusters = 64;
    public const int MaxEndpointsLength = 2048;

    /// <summary>For each slice, the result of <see cref="GetOwnerHistory"/>.</summary>
    private readonly int[][] _chains = new int[Slices.Count][];

    private JournalMap(long version, ImmutableArray<JournalCluster> clusters, ImmutableArray<SliceMove> moves, int sealedMoves)
    {
        Version = version;
        Clusters = clusters;
        Moves = moves;
        SealedMoves = sealedMoves;
        Array.Fill(_chains, [0]);
        foreach (var move in moves.Take(sealedMoves))
            foreach (var slice in move.Slices)
                _chains[slice] = [move.To, .. _chains[slice].AsSpan(move.LeavesData ? 0 : 1)];
    }

    public long Version { get; }

    /// <summary>The clusters in the order in which they were added. A cluster's number is its position.</summary>
    public ImmutableArray<JournalCluster> Clusters { get; }

    public ImmutableArray<SliceMove> Moves { get; }

    /// <summary>The number of moves that have taken effect.</summary>
    public int SealedMoves { get; }

    public long JournalId => Clusters[0].Id;

    /// <summary>The first move that is planned and not sealed, or null.</summary>
    public SliceMove? NextMove => SealedMoves < Moves.Length ? Moves[SealedMoves] : null;

    public static JournalMap Create(JournalCluster first) => new(version: 1, [first], [], sealedMoves: 0);

    /// <exception cref="InvalidDataException">The value is not a map.</exception>
    public static JournalMap Decode(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var reader = new PackedReader(key, value);
        var version = reader.Number();
        var clusters = new JournalCluster[ReadBelow(ref reader, MaxClusters + 1)];
        for (var i = 0; i < clusters.Length; i++) clusters[i] = new(reader.FixedNumber(), reader.Text(), reader.Text());
        var moves = new SliceMove[ReadBelow(ref reader, MaxClusters * MaxClusters)];
        var owners = new int[Slices.Count];
        for (var i = 0; i < moves.Length; i++) moves[i] = ReadMove(ref reader, clusters.Length, owners);
        var sealedMoves = ReadBelow(ref reader, moves.Length + 1);
        var areNamed = Array.TrueForAll(clusters, next => PersistenceKeys.IsName(next.Name) && next.Endpoints.Length <= MaxEndpointsLength);
        if (version < 1 || clusters.Length == 0 || !areNamed || !reader.IsAtEnd) throw reader.Corrupt();
        return new(version, [.. clusters], [.. moves], sealedMoves);
    }

    /// <summary>
    /// Returns the cluster that accepts the slice's writes, followed by those that can have earlier events, newest first.
    /// </summary>
    public IReadOnlyList<int> GetOwnerHistory(int slice) => _chains[slice];

    public int GetOwner(int slice) => _chains[slice][0];

    public IEnumerable<int> GetSlicesOf(int cluster) => Enumerable.Range(0, Slices.Count).Where(slice => GetOwner(slice) == cluster);

    /// <summary>Returns the number of a cluster, or -1.</summary>
    public int Find(long id) => Clusters.Select(cluster => cluster.Id).ToList().IndexOf(id);

    /// <inheritdoc cref="Find(long)"/>
    public int Find(string name) => Clusters.Select(cluster => cluster.Name).ToList().IndexOf(name);

    /// <summary>Plans the moves to a new cluster. All earlier moves must be sealed.</summary>
    /// <param name="added">The new cluster.</param>
    /// <param name="drainedCluster">
    /// The cluster that transfers all its slices. If null, slices are taken from all clusters to balance them.
    /// </param>
    public JournalMap Plan(JournalCluster added, int? drainedCluster)
    {
        // Count how many slices each cluster keeps. To balance, the new cluster gets an equal part, taken one slice at a time from
        // whichever cluster has the most.
        var owned = Enumerable.Range(0, Clusters.Length).Select(cluster => GetSlicesOf(cluster).ToList()).ToList();
        var keptCounts = owned.ConvertAll(slices => slices.Count);
        if (drainedCluster is { } source) keptCounts[source] = 0;
        var slicesToMove = drainedCluster is null ? Slices.Count / (keptCounts.Count(count => count > 0) + 1) : 0;
        for (var taken = 0; taken < slicesToMove; taken++) keptCounts[keptCounts.IndexOf(keptCounts.Max())]--;

        // Prefer to keep slices that have already moved often, so that each persistence ID depends on few clusters.
        var leaving = owned.Select(
            (slices, from) => slices.OrderByDescending(slice => _chains[slice].Length).Skip(keptCounts[from]).Order());
        var moves = leaving.Select((slices, from) => new SliceMove(from, Clusters.Length, [.. slices], LeavesData: true));
        return new(Version + 1, Clusters.Add(added), [.. Moves, .. moves.Where(move => !move.Slices.IsEmpty)], SealedMoves);
    }

    /// <summary>Returns the next version, in which <see cref="NextMove"/> has taken effect.</summary>
    public JournalMap SealNext(bool leavesData) =>
        new(Version + 1, Clusters, Moves.SetItem(SealedMoves, NextMove! with { LeavesData = leavesData }), SealedMoves + 1);

    /// <summary>
    /// Returns the next version, with new endpoints for a cluster. All moves must be sealed, because cluster 0 decides this version.
    /// </summary>
    public JournalMap WithEndpoints(int cluster, string endpoints) =>
        new(Version + 1, Clusters.SetItem(cluster, Clusters[cluster] with { Endpoints = endpoints }), Moves, SealedMoves);

    /// <inheritdoc cref="WithEndpoints"/>
    /// <summary>Returns the same map with a higher version. All moves must be sealed, because cluster 0 decides this version.</summary>
    public JournalMap SkipVersions(long count) => new(Version + count, Clusters, Moves, SealedMoves);

    /// <summary>Returns a copy with other clusters but the same slice assignment, for use as the map of a separate journal.</summary>
    public JournalMap WithClusters(IEnumerable<JournalCluster> clusters) => new(Version, [.. clusters], Moves, SealedMoves);

    public byte[] Encode()
    {
        var writer = new PackedWriter().Number(Version).Number(Clusters.Length);
        foreach (var cluster in Clusters) writer.FixedNumber(cluster.Id).Text(cluster.Name).Text(cluster.Endpoints);
        writer.Number(Moves.Length);
        foreach (var move in Moves)
        {
            writer.Number(move.From).Number(move.To).Number(move.LeavesData ? 1 : 0).Number(move.Slices.Length);
            foreach (var slice in move.Slices) writer.Number(slice);
        }

        return writer.Number(SealedMoves).Written.ToArray();
    }

    /// <summary>
    /// Reads a move and checks that each slice goes from its owner to a newer cluster, so that no cluster owns a slice twice.
    /// </summary>
    private static SliceMove ReadMove(ref PackedReader reader, int clusters, int[] owners)
    {
        var from = ReadBelow(ref reader, clusters);
        var to = ReadBelow(ref reader, clusters);
        var leavesData = reader.Number() != 0;
        var slices = new int[ReadBelow(ref reader, Slices.Count + 1)];
        for (var i = 0; i < slices.Length; i++)
        {
            slices[i] = ReadBelow(ref reader, Slices.Count);
            if (owners[slices[i]] != from || to <= from) throw reader.Corrupt();
            owners[slices[i]] = to;
        }

        return new(from, to, [.. slices], leavesData);
    }

    private static int ReadBelow(ref PackedReader reader, int limit)
    {
        var number = reader.Number();
        return number >= 0 && number < limit ? (int)number : throw reader.Corrupt();
    }
}
