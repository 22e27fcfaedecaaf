namespace ActorQuorum.Tests.Support;

internal static class ClusterSettings
{
    /// <summary>Returns a cluster's id and members in HOCON, with a final line break.</summary>
    public static string Format(string id, params IEnumerable<MemberContact> members)
    {
        var lines = members.Select(m => $"    {m.Name} {{ peer = \"{m.PeerAddress}\", client = \"{m.ClientAddress}\" }}\n");
        return $"actorquorum.cluster {{\n  id = \"{id}\"\n  members {{\n{string.Concat(lines)}  }}\n}}\n";
    }
}
