using System.Collections.Frozen;

namespace ActorQuorum.Server.Gateway;

/// <summary>Maps the paths of etcd's JSON gateway to gRPC methods.</summary>
internal static class GatewayRoutes
{
    public const string Prefix = "/v3/";

    /// <summary>The prefix used before etcd 3.4. etcd 3.4 accepts both prefixes.</summary>
    public const string LegacyPrefix = "/v3beta/";

    private static readonly FrozenDictionary<string, string> s_routes = new Dictionary<string, string>
    {
        ["kv/range"] = "/etcdserverpb.KV/Range",
        ["kv/put"] = "/etcdserverpb.KV/Put",
        ["kv/deleterange"] = "/etcdserverpb.KV/DeleteRange",
        ["kv/txn"] = "/etcdserverpb.KV/Txn",
        ["kv/compaction"] = "/etcdserverpb.KV/Compact",
        ["lease/grant"] = "/etcdserverpb.Lease/LeaseGrant",
        ["lease/revoke"] = "/etcdserverpb.Lease/LeaseRevoke",
        ["lease/keepalive"] = "/etcdserverpb.Lease/LeaseKeepAlive",
        ["lease/timetolive"] = "/etcdserverpb.Lease/LeaseTimeToLive",
        ["lease/leases"] = "/etcdserverpb.Lease/LeaseLeases",
        ["kv/lease/revoke"] = "/etcdserverpb.Lease/LeaseRevoke",
        ["kv/lease/timetolive"] = "/etcdserverpb.Lease/LeaseTimeToLive",
        ["kv/lease/leases"] = "/etcdserverpb.Lease/LeaseLeases",
        ["lock/lock"] = "/v3lockpb.Lock/Lock",
        ["lock/unlock"] = "/v3lockpb.Lock/Unlock",
        ["election/campaign"] = "/v3electionpb.Election/Campaign",
        ["election/proclaim"] = "/v3electionpb.Election/Proclaim",
        ["election/leader"] = "/v3electionpb.Election/Leader",
        ["election/observe"] = "/v3electionpb.Election/Observe",
        ["election/resign"] = "/v3electionpb.Election/Resign",
        ["cluster/member/list"] = "/etcdserverpb.Cluster/MemberList",
        ["cluster/member/add"] = "/etcdserverpb.Cluster/MemberAdd",
        ["cluster/member/remove"] = "/etcdserverpb.Cluster/MemberRemove",
        ["cluster/member/update"] = "/etcdserverpb.Cluster/MemberUpdate",
        ["cluster/member/promote"] = "/etcdserverpb.Cluster/MemberPromote",
        ["maintenance/alarm"] = "/etcdserverpb.Maintenance/Alarm",
        ["maintenance/status"] = "/etcdserverpb.Maintenance/Status",
        ["maintenance/defragment"] = "/etcdserverpb.Maintenance/Defragment",
        ["maintenance/hash"] = "/etcdserverpb.Maintenance/Hash",
        ["maintenance/hashkv"] = "/etcdserverpb.Maintenance/HashKV",
        ["maintenance/snapshot"] = "/etcdserverpb.Maintenance/Snapshot",
        ["maintenance/transfer-leadership"] = "/etcdserverpb.Maintenance/MoveLeader",
        ["maintenance/downgrade"] = "/etcdserverpb.Maintenance/Downgrade",
        ["watch"] = "/etcdserverpb.Watch/Watch",
        ["auth/enable"] = "/etcdserverpb.Auth/AuthEnable",
        ["auth/disable"] = "/etcdserverpb.Auth/AuthDisable",
        ["auth/status"] = "/etcdserverpb.Auth/AuthStatus",
        ["auth/authenticate"] = "/etcdserverpb.Auth/Authenticate",
        ["auth/user/add"] = "/etcdserverpb.Auth/UserAdd",
        ["auth/user/get"] = "/etcdserverpb.Auth/UserGet",
        ["auth/user/list"] = "/etcdserverpb.Auth/UserList",
        ["auth/user/delete"] = "/etcdserverpb.Auth/UserDelete",
        ["auth/user/changepw"] = "/etcdserverpb.Auth/UserChangePassword",
        ["auth/user/grant"] = "/etcdserverpb.Auth/UserGrantRole",
        ["auth/user/revoke"] = "/etcdserverpb.Auth/UserRevokeRole",
        ["auth/role/add"] = "/etcdserverpb.Auth/RoleAdd",
        ["auth/role/get"] = "/etcdserverpb.Auth/RoleGet",
        ["auth/role/list"] = "/etcdserverpb.Auth/RoleList",
        ["auth/role/delete"] = "/etcdserverpb.Auth/RoleDelete",
        ["auth/role/grant"] = "/etcdserverpb.Auth/RoleGrantPermission",
        ["auth/role/revoke"] = "/etcdserverpb.Auth/RoleRevokePermission",

        // Used by the web page. The actorquorum/ prefix avoids conflicts with etcd's paths.
        ["actorquorum/overview"] = "/actorquorum.v1.Overview/Watch",
        ["actorquorum/locks"] = "/actorquorum.v1.Locks/List",
        ["actorquorum/logout"] = "/actorquorum.v1.Logins/LogOut",
    }.ToFrozenDictionary(StringComparer.Ordinal);

    public static IEnumerable<string> Paths => s_routes.Keys.SelectMany(path => (string[])[Prefix + path, LegacyPrefix + path]);

    public static string? Find(string path)
    {
        var prefix = path.StartsWith(Prefix, StringComparison.Ordinal) ? Prefix : LegacyPrefix;
        return path.StartsWith(prefix, StringComparison.Ordinal) ? s_routes.GetValueOrDefault(path[prefix.Length..]) : null;
    }
}
