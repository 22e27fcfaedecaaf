using ActorQuorum.Configuration;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.DataDirectories.Offline;

/// <summary>
/// Implements the commands that work on the data directory of a stopped node: <c>aq reset</c> clears it, and <c>aq solo</c> and <c>aq
/// recover</c> turn it into a new single-member cluster, like etcd's <c>--force-new-cluster</c>. The directory stays locked until this
/// object is disposed, so the node cannot start in the meantime.
/// </summary>
internal sealed class OfflineNodeStore(IFileSystem files, DataDirectory directory, ClusterIdentity configured, StorageOptions options)
    : IDisposable
{
    /// <summary>
    /// The number of entries that a new cluster appends: its configuration, its feature level and the command that skips revisions.
    /// </summary>
    public const int BootstrapEntries = 3;

    private OfflineStorage? _storage;

    public IdentityFile Identity => directory.Identity;

    /// <summary>Opens the data directory of the configured node.</summary>
    /// <exception cref="DataDirectoryException">The directory does not exist, belongs to another node, or its node is running.</exception>
    public static OfflineNodeStore Open(IFileSystem files, NodeOptions options)
    {
        if (options.Storage == StorageKind.Memory)
            throw new DataDirectoryException($"{options.Name} stores nothing on disk (storage = memory). Restart it instead.");

        EtcdDirectory.ThrowIfFound(files, options.DataDirectory, options.Name);

        // If the node joined an existing cluster, that cluster assigned its IDs, so they are not in the configuration.
        ClusterJoin? joined = JoinFile.Read(files, options.DataDirectory);
        ClusterIdentity configured = ClusterIdentity.Create(options with { Join = joined });
        DataDirectory directory = DataDirectory.OpenStopped(files, options.DataDirectory);
        IdentityFile identity = directory.Identity;

        // If a reset node crashes while joining another cluster, its join file and identity file can disagree. The next start fixes that.
        bool isJoinInterrupted = identity.IsReset && joined is not null && identity.MemberName == configured.Self.Name;
        if (isJoinInterrupted || (identity.Member == configured.Self.Id && identity.ConfiguredClusterId == configured.ClusterId))
            return new OfflineNodeStore(files, directory, configured, options.Log);
        directory.Dispose();
        throw new DataDirectoryException(
            $"The data directory {options.DataDirectory} belongs to member {identity.MemberName} ({identity.Member}) "
            + $"of cluster {identity.ConfiguredClusterId:x16}, but the configuration specifies "
            + $"member {configured.Self.Name} ({configured.Self.Id}) of cluster {configured.ClusterId:x16}. "
            + DataDirectory.GetMismatchAdvice(identity, configured.Self.Id));
    }

    /// <summary>
    /// Clears the log, the term and the vote. The node gets a new <see cref="DataDirectory.Incarnation"/>, so it cannot vote until its
    /// cluster readmits it. The node can also join a different cluster, but never bootstraps a new one. After <see cref="MakeSolo"/>, a
    /// reset restores the configured cluster id.
    /// </summary>
    /// <param name="newIncarnation">Returns a number greater than the previous incarnation.</param>
    public void Reset(Func<ulong> newIncarnation) => Clear(newIncarnation, Identity.ConfiguredClusterId);

    /// <summary>Like <see cref="Reset"/>, but keeps a cluster id that <see cref="MakeSolo"/> assigned.</summary>
    /// <param name="newIncarnation">Returns a number greater than the previous incarnation.</param>
    public void Repair(Func<ulong> newIncarnation) => Clear(newIncarnation, Identity.ClusterId);

    /// <summary>Loads the index and the list of entries. The result is valid until the next call of any method.</summary>
    public StoredState Read()
    {
        _storage?.Dispose();
        _storage = new OfflineStorage(files, directory, options);
        return new StoredState(_storage.Snapshot, _storage.Durable) { Source = _storage };
    }

    /// <summary>Returns the lineage of the cluster that the directory belongs to.</summary>
    public ClusterLineage GetLineage(StoredState stored) => ClusterLineage.Of(
        new(Identity.ClusterId, HardState.ComputeFingerprint(stored.Durable.State.Founding)), stored.Durable.LatestMembership().Lineage);

    /// <summary>
    /// Turns the node into a single-member ("solo") cluster, with a new cluster ID and a higher term, so that members of the old cluster
    /// ignore it. It keeps all entries of its log, because a single node cannot know which ones were committed. Its revision and its term
    /// jump ahead (see <see cref="FreshNumbers"/>).
    /// </summary>
    /// <remarks>
    /// Corrupt values are carried over as they are, so that the log has the same effect as before. Commands at the end of the new log then
    /// discard the keys in <paramref name="discarded"/>.
    /// </remarks>
    /// <returns>The new identity.</returns>
    /// <exception cref="DataDirectoryException">
    /// The directory has no entries, or the disk has no space for a copy of the data. Nothing was changed.
    /// </exception>
    public IdentityFile MakeSolo(
        StoredState stored, Func<ulong> newIncarnation, Func<ulong> newClusterId, DateTimeOffset now,
        IEnumerable<LostKey>? discarded = null, ClusterIntent intent = ClusterIntent.Fork)
    {
        if (stored.LastIndex == 0)
            throw new DataDirectoryException(
                $"{directory.Root} has no log entries yet. Start a new node with its own configuration instead.");
        var lineage = GetLineage(stored).Derive(intent, DataDirectory.NextNonZero(newClusterId), now.ToUnixTimeMilliseconds());
        IdentityFile identity = Identity with
        {
            ClusterId = lineage.Cluster.Id,
            Incarnation = DataDirectory.NextNonZero(newIncarnation),
            Era = Identity.Era + 1,
            IsReset = false,
        };
        var revision = FreshNumbers.FindReachedRevision(stored.Snapshot.Revision, stored.Durable.Entries);
        var skip = SkipRevisionsCommand.Encode(new FreshNumbers(now).SkipFrom(revision));
        var values = (discarded ?? []).Select(key => (key.Version.Key, key.Version.ModRevision));
        var discardCommands = DiscardValuesCommand.Split(DiscardValuesCommand.WhenNeeded, values).Select(command => command.Encode());
        try
        {
            MakeSoloDirectory(
                files, directory.Root, identity, lineage, configured.Self, stored, options.SegmentSizeBytes, now,
                [skip, .. discardCommands]);
            return identity;
        }
        catch (ValueUnavailableException failure)
        {
            throw new DataDirectoryException(
                $"{failure.Message} {identity.MemberName} cannot continue alone without it. Let the node run with its cluster until the "
                + "value is repaired, choose another member, or restore a backup. Nothing was changed.",
                failure);
        }
    }

    /// <summary>Switches to an empty next era (generation of the directory's data).</summary>
    private void Clear(Func<ulong> newIncarnation, ulong clusterId) => DataDirectoryReset.Begin(
        files,
        directory.Root,
        Identity with
        {
            ClusterId = clusterId, Incarnation = DataDirectory.NextNonZero(newIncarnation), Era = Identity.Era + 1, IsReset = true,
        },
        options.SegmentSizeBytes);

    public void Dispose()
    {
        _storage?.Dispose();
        directory.Dispose();
    }

    /// <summary>Replaces the directory's content with that of a single-member cluster, whose log ends with the given commands.</summary>
    public static void MakeSoloDirectory(
        IFileSystem files, string root, IdentityFile identity, ClusterLineage lineage, MemberInfo self, StoredState stored,
        long segmentSizeBytes, DateTimeOffset now, IEnumerable<ReadOnlyMemory<byte>> commands)
    {
        DurableState soloState = ClusterOfOne.Create(
            stored.Durable,
            new Voter(identity.Member, identity.Incarnation),
            new MemberContact(self.Name, self.PeerAddress, self.ClientAddress),
            stored.GetNewTerm(now),
            lineage);

        // Skipping revisions must be a command, because the revision is known only after the log is applied, which may need the
        // application's processors. The only member runs this release, so the feature level can be raised without a leader.
        (long index, long term) = (soloState.LastIndex, soloState.State.Term);
        Entry levelEntry = new(index + 1, term, EntryKind.FeatureLevel, FeatureLevel.Encode(FeatureLevel.Current));
        IEnumerable<Entry> commandEntries = commands.Select((command, i) => new Entry(index + 2 + i, term, EntryKind.Command, command));
        soloState = soloState with { Entries = [.. soloState.Entries, levelEntry, .. commandEntries] };
        DataDirectoryReset.Begin(files, root, identity, segmentSizeBytes, stored.Snapshot, soloState, now, stored.Source, stored.Salvage);
    }

    /// <summary>The data from which a new cluster is created, read from a data directory or a backup.</summary>
    /// <param name="Snapshot">The state in the newest snapshot, or an empty store if there is no snapshot.</param>
    /// <param name="Durable">The log and the Raft hard state.</param>
    internal sealed record StoredState(KeyValueStore Snapshot, DurableState Durable)
    {
        /// <summary>The last index known to be committed. Later entries may be committed too.</summary>
        public long CommittedIndex => Durable.Snapshot.Index;

        public long LastIndex => Durable.LastIndex;

        public long LastTerm => Durable.LastTerm;

        public long Term => Durable.State.Term;

        /// <summary>The files that have the commands and values which are not loaded. Null for a backup.</summary>
        public OfflineStorage? Source { get; init; }

        /// <summary>When the backup was saved. Null for the state of a data directory.</summary>
        public DateTimeOffset? SavedAt { get; init; }

        /// <summary>The keys that can be rescued. Null unless <see cref="CheckIndex"/> has found corruption.</summary>
        public IndexSalvage? Salvage { get; private init; }

        /// <summary>Verifies all SSTables. If one is corrupt, returns a state with a <see cref="Salvage"/>.</summary>
        public StoredState CheckIndex()
        {
            if (IndexSalvage.Find(Snapshot.View.Index) is not { } salvage) return this;

            // Drop the log entries that the snapshot covers, so that a joining member must get the salvaged snapshot. If it replayed those
            // entries instead, it would have the keys that this node has lost.
            var durable = Durable with
            {
                Base = new(Durable.Snapshot.Index, Durable.Snapshot.Term, IsReset: false),
                Entries = [.. Durable.Entries.Where(entry => entry.Index > Durable.Snapshot.Index)],
            };
            return this with { Durable = durable, Salvage = salvage };
        }

        /// <summary>Reads all values of the snapshot, and returns the keys whose values are corrupt.</summary>
        /// <exception cref="ValueUnavailableException">The index is corrupt, and the state has no <see cref="Salvage"/>.</exception>
        public List<LostKey> FindLostKeys()
        {
            if (Salvage is not null) return Salvage.LostValues;
            var (view, scan, lost) = (Snapshot.View, new ValueScan(), new List<StoredValue>());
            scan.Advance(view.Index, long.MaxValue, (version, _) =>
            {
                if (!IndexSalvage.HasIntactValue(version) && LostKey.IsInUse(view, version)) lost.Add(version);
                return 0;
            });
            return LostKey.Group(view, lost);
        }

        /// <summary>Returns the first term of a cluster that is created from this state at the given time.</summary>
        public long GetNewTerm(DateTimeOffset now) => new FreshNumbers(now, SavedAt).Term.ApplyTo(Math.Max(Term, LastTerm));
    }
}
