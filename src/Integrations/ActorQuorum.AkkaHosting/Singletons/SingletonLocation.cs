using System.Globalization;
using ActorQuorum.Stores;

namespace ActorQuorum.AkkaHosting.Singletons;

/// <summary>The location of a singleton, which the leader writes to the store for the proxies to read.</summary>
/// <param name="Term">The term of the leader that runs the singleton.</param>
/// <param name="Path">The path of the actor, with the address of its system.</param>
internal sealed record SingletonLocation(long Term, string Path)
{
    public static Bytes GetKey(string system, string name) => $"actorquorum/singletons/{system}/{name}";

    /// <summary>Parses a store entry. Returns null if no singleton is running.</summary>
    public static SingletonLocation? From(StoreEntry? entry)
    {
        if (entry?.Value.ToString().Split(' ', 2) is not [var term, var path]) return null;
        return new(long.Parse(term, CultureInfo.InvariantCulture), path);
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Term} {Path}");
}
