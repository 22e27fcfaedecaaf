using ActorQuorum.Client;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Stores;
using Akka.Actor.Setup;

namespace ActorQuorum.AkkaHosting;

/// <summary>
/// Names the clusters of a journal that has several. With Akka.Hosting, pass it to <c>WithJournalClusters</c>. Otherwise, pass it to
/// <c>ActorSystem.Create</c> together with the other setups. Naming a cluster does not add it to the journal: see
/// <c>JournalAdmin.AddClusterAsync</c>.
/// </summary>
public sealed class JournalClusters : Setup
{
    /// <summary>The name of the cluster that a journal begins in. Unless it is added here, it is the one from <c>WithQuorum</c>.</summary>
    public const string FirstName = JournalMap.FirstName;

    private readonly Dictionary<string, QuorumStore> _stores = [];

    /// <summary>
    /// Completes the options of a client, for example with a login or certificates. It gets the name of a cluster that is not added here,
    /// and options with the endpoints that the journal has recorded for it.
    /// </summary>
    public Func<string, QuorumClientOptions, QuorumClientOptions>? ConfigureClient { get; init; }

    /// <summary>Names a cluster.</summary>
    /// <param name="name">1 to 64 letters, digits, dots, hyphens and underscores.</param>
    /// <param name="store">The store of a client or of an embedded node. Stop that after the actor system has terminated.</param>
    /// <returns>This object.</returns>
    /// <exception cref="ArgumentException">The name is invalid, or is in use.</exception>
    public JournalClusters Add(string name, QuorumStore store)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(store);
        if (!PersistenceKeys.IsName(name))
            throw new ArgumentException($"'{name}' is not a name for a cluster: {PersistenceKeys.NameRule}.", nameof(name));
        return _stores.TryAdd(name, store) ? this : throw new ArgumentException($"The cluster '{name}' is named twice.", nameof(name));
    }

    internal Dictionary<string, QuorumStore> CopyStores() => new(_stores);
}
