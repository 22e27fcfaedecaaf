using ActorQuorum.Client;
using ActorQuorum.JournalFormats;
using ActorQuorum.Stores;
using Akka.Actor.Setup;

namespace ActorQuorum.AkkaHosting;

/// <summary>
/// Configures how an application connects to the clusters of a journal that is sharded over several clusters. With Akka.Hosting, pass it to
/// <c>WithJournalClusters</c>; otherwise pass it to <c>ActorSystem.Create</c> together with the other setups.
/// </summary>
/// <remarks>Naming a cluster here does not add it to the journal. To do that, call <c>JournalAdmin.AddClusterAsync</c>.</remarks>
public sealed class JournalClusters : Setup
{
    /// <summary>The name of a journal's original cluster. Unless you add it here, it is the cluster from <c>WithQuorum</c>.</summary>
    public const string FirstName = JournalMap.FirstClusterName;

    private readonly Dictionary<string, QuorumStore> _stores = [];

    /// <summary>
    /// Configures the client of each cluster that is not named here. The callback receives the cluster's name, and options with the
    /// endpoints that the journal has recorded.
    /// </summary>
    /// <remarks>
    /// Any user who can write the journal can change the recorded endpoints. A callback that adds a login or a client certificate must
    /// therefore set <see cref="QuorumClientOptions.Endpoints"/> itself, or add them only for endpoints that it knows. To verify this, such
    /// a callback is also called with the host <c>unnamed.invalid</c>, and the cluster's requests fail if that host gets the credentials.
    /// </remarks>
    public Func<string, QuorumClientOptions, QuorumClientOptions>? ConfigureClient { get; init; }

    /// <summary>Names a cluster, and supplies the store through which the application reaches it.</summary>
    /// <param name="name">1 to 64 letters, digits, dots, hyphens and underscores.</param>
    /// <param name="store">The store of a client or of an embedded node. Keep it running until the actor system has terminated.</param>
    /// <returns>This object.</returns>
    /// <exception cref="ArgumentException">The name is invalid, or was already added.</exception>
    public JournalClusters Add(string name, QuorumStore store)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(store);
        if (!PersistenceKeys.IsName(name))
            throw new ArgumentException($"'{name}' is not a valid cluster name: {PersistenceKeys.NameRule}.", nameof(name));
        return _stores.TryAdd(name, store) ? this : throw new ArgumentException($"The cluster '{name}' is named twice.", nameof(name));
    }

    internal Dictionary<string, QuorumStore> CopyStores() => new(_stores);
}
