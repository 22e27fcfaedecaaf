namespace ActorQuorum.Hosting;

/// <summary>The dispatchers of the node's actors, by their paths in <c>NodeSystem.conf</c>.</summary>
internal static class NodeDispatchers
{
    public const string Node = "akka.actorquorum.node";
    public const string Election = "akka.actorquorum.election";
    public const string Storage = "akka.actorquorum.storage";
    public const string Snapshots = "akka.actorquorum.snapshots";
    public const string Clock = "akka.actorquorum.clock";
    public const string Remote = "akka.actorquorum.remote";

    public static string GetPath(string actor) => $"akka.actorquorum.{actor}";
}
