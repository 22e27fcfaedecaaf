namespace ActorQuorum.Etcd;

/// <summary>The watch filters that ActorQuorum adds to etcd's API. etcd ignores an unknown filter.</summary>
internal static class WatchFilters
{
    /// <summary>Omits the puts that create a key, and keeps those that overwrite one.</summary>
    public const WatchCreateRequest.Types.FilterType NoCreate = (WatchCreateRequest.Types.FilterType)100;
}
