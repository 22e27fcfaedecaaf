using System.Runtime.ExceptionServices;

namespace ActorQuorum.TestKit.Runtime;

/// <summary>Walks the object graph of a finished simulation to find faulted tasks that nothing has awaited or inspected.</summary>
/// <remarks>
/// .NET reports an unobserved task only when it is garbage collected, which never happens while the test or a real timer keeps the
/// simulation in memory.
/// </remarks>
internal static class UnobservedTasks
{
    private const int MaxObjects = 1_000_000;

    /// <summary>
    /// Namespaces that are skipped because their objects hold no application tasks: the nodes, reflection, Akka's settings, and test
    /// frameworks.
    /// </summary>
    private static readonly string[] s_skippedNamespaces =
    [
        "ActorQuorum.Core", "ActorQuorum.Actors", "ActorQuorum.TestKit.Cluster.Invariants", "ActorQuorum.TestKit.Timelines",
        "ActorQuorum.TestKit.Disk", "ActorQuorum.StateMachine", "System.Reflection", "Akka.Configuration", "Google.Protobuf",
        "Xunit", "NUnit", "Microsoft.VisualStudio", "Microsoft.Testing",
    ];

    public static HashSet<Exception> FindExceptions(object root)
    {
        HashSet<Exception> found = new(ReferenceEqualityComparer.Instance);
        HashSet<object> seen = new(ReferenceEqualityComparer.Instance) { root };
        Dictionary<Type, bool> isSkipped = [];
        Queue<object> pending = new([root]);
        while (seen.Count < MaxObjects && pending.TryDequeue(out var next))
        {
            if (next is Task { IsFaulted: true } task) found.UnionWith(ReadUnobserved(task));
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

    /// <summary>
    /// Returns a task's exceptions if they are unobserved. It reads private fields, because <see cref="Task.Exception"/> would mark the
    /// task as observed, and the task may belong to another test.
    /// </summary>
    private static IEnumerable<Exception> ReadUnobserved(Task task)
    {
        var properties = PrivateMembers.GetField(typeof(Task), "m_contingentProperties").GetValue(task)!;
        var holder = PrivateMembers.Read(properties, "m_exceptionsHolder");
        if ((bool)PrivateMembers.Read(holder, "m_isHandled")) return [];
        var errors = ((IEnumerable<ExceptionDispatchInfo>)PrivateMembers.Read(holder, "m_faultExceptions"))
            .Select(info => info.SourceException).ToList();
        return errors.Concat(new AggregateException(errors).Flatten().InnerExceptions);
    }
}
