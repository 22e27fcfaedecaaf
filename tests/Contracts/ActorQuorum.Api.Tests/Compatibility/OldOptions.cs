using ActorQuorum.Configuration;

// These tests are outside the namespace ActorQuorum, so that names are resolved as in a user's program.
namespace OldPrograms;

internal static class OldOptions
{
    public static MemberOptions[] Members(int count) =>
        [.. Enumerable.Range(1, count).Select(i => new MemberOptions(Name: $"n{i}", Peer: Loopback.FreeAddress(), Client: ""))];

    public static NodeOptions InMemory(MemberOptions[] members, string name = "n1") =>
        new() { Name = name, ClusterName = "old", Members = members, Storage = StorageKind.Memory, DataDirectory = "" };
}
