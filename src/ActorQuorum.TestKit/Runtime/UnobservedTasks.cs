namespace ActorQuorum.TestKit.Runtime;

/// <summary>Finds the faulted tasks that nothing has awaited or inspected, among the objects that a finished run still refers to.</summary>
/// <remarks>
/// .NET reports such a task only when it is garbage, which it never becomes while the test or a real timer keeps the run in memory.
/// </remarks>
internal static class UnobservedTasks
{
    private const int MaxObjects = 1_000_000;

    /// <summary>These hold no task of a program: the nodes, the members of reflection, and Akka's settings.</summary>
    private static readonly string[] s_skippedNamespaces =
    [
        "ActorQuorum.Core", "ActorQuorum.Actors", "ActorQuorum.TestKit.Cluster.Invariants", "ActorQuorum.TestKit.Timelines",
        "ActorQuorum.TestKit.Disk", "ActorQuorum.StateMachine", "System.Reflection", "Akka.Configuration", "Google.Protobuf",
    ];

    public static HashSet<Exception> FindExceptions(object root)
    {
        HashSet<Exception> found = new(ReferenceEqualityComparer.Instance);
        HashSet<object> seen = new(ReferenceEqualityComparer.Instance) { root };
        Dictionary<Type, bool> isSkipped = [];
        Queue<object> pending = new([root]);
        while (seen.Count < MaxObjects && pending.TryDequeue(out var next))
        {
            if (next is Task { IsFaulted: true } task && !IsObserved(task))
                found.UnionWith(task.Exception.InnerExceptions.Concat(task.Exception.Flatten().InnerExceptions));
            foreach (var value in ObjectFields.Read(next).OfType<object>())
            {
                var type = value.GetType();
                if (!isSkipped.TryGetValue(type, out var skips)) isSkipped[type] = skips = CanSkip(type);
                if (!skips && seen.Add(value)) pending.Enqueue(value);
            }
        }

        return found;
    }

    private static bool CanSkip(Type type) =>
        type.IsArray ? type.GetElementType()!.IsPointer || CanSkip(type.GetElementType()!)
        : ObjectFields.IsScalar(type) || type.IsAssignableTo(typeof(System.Reflection.MemberInfo))
            || s_skippedNamespaces.Any(skipped => type.Namespace?.StartsWith(skipped, StringComparison.Ordinal) == true);

    private static bool IsObserved(Task task)
    {
        var properties = PrivateMembers.GetField(typeof(Task), "m_contingentProperties").GetValue(task)!;
        var holder = PrivateMembers.GetField(properties.GetType(), "m_exceptionsHolder").GetValue(properties)!;
        return (bool)PrivateMembers.GetField(holder.GetType(), "m_isHandled").GetValue(holder)!;
    }
}
