using ActorQuorum.Fuzz.Tests.Running;

namespace ActorQuorum.Fuzz.Tests.Targets;

internal static class AllTargets
{
    public static IReadOnlyList<FuzzTarget> List { get; } =
    [
        PeerTargets.Messages, PeerTargets.Frames, PeerTargets.Members, PeerTargets.Announcements, StoreTargets.Commands,
        WatchTarget.Requests, ClientTargets.Documents, ClientTargets.Connections, ClientTargets.Headers, FileTargets.Log,
        FileTargets.Snapshots, StoreTargets.State, FileTargets.Configuration, EtcdTargets.Files, EtcdTargets.Pages,
        ReferenceTarget.State,
    ];
}
