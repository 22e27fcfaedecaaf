using System.Reflection;
using System.Runtime.CompilerServices;
using ActorQuorum.TestKit.Runtime;

namespace ActorQuorum.TestKit.Statics;

/// <summary>
/// A static field of the application under test. <see cref="StaticStateMonitor"/> compares hashes of its contents to detect when a
/// simulated process changes it.
/// </summary>
internal sealed class StaticField(FieldInfo info)
{
    private const int MaxHashedValues = 128;

    private static readonly string[] s_containers = ["System.Collections", "Microsoft.Extensions.Caching.Memory"];

    /// <summary>The name in the source. An automatic property stores its value in <c>&lt;Name&gt;k__BackingField</c>.</summary>
    public string Name { get; } = $"{info.DeclaringType!.Name}.{info.Name.TrimStart('<').Split('>')[0]}";

    /// <summary>
    /// Whether the field's type is initialized. Reading the field earlier would run the type initializer, which may need something that the
    /// application sets up later.
    /// </summary>
    public bool CanRead => TypeInitializers.HasRun(info.DeclaringType!);

    /// <summary>The hash against which changes are detected, or null until the field can be read.</summary>
    public int? Baseline { get; set; }

    /// <summary>Returns the field's semaphore, also if a <see cref="Lazy{T}"/> has created it, or null.</summary>
    public SemaphoreSlim? FindSemaphore() => info.GetValue(null) switch
    {
        Lazy<SemaphoreSlim> { IsValueCreated: true } lazy => lazy.Value,
        var value => value as SemaphoreSlim,
    };

    /// <summary>Hashes a bounded number of the values that are reachable from the field, breadth first.</summary>
    public int ComputeHash()
    {
        var hash = new HashCode();
        Queue<object?> pending = new([info.GetValue(null)]);
        for (var count = 0; count < MaxHashedValues && pending.TryDequeue(out var value); count++)
        {
            var type = value?.GetType();
            if (value is SemaphoreSlim semaphore) hash.Add(semaphore.CurrentCount);
            else if (type is null || value is Pointer || ObjectFields.IsScalar(type)) hash.Add(value);
            else if (!type.IsValueType) hash.Add(RuntimeHelpers.GetHashCode(value));
            if (type is null || !HoldsApplicationData(type)) continue;
            foreach (var part in ObjectFields.Read(value!).Take(MaxHashedValues - count - pending.Count)) pending.Enqueue(part);
        }

        return hash.ToHashCode();
    }

    /// <summary>
    /// Whether to descend into an object's fields. Other library objects, such as a <c>Regex</c> or <c>JsonSerializerOptions</c>, are
    /// skipped because they change only their own caches.
    /// </summary>
    private static bool HoldsApplicationData(Type type) =>
        !ObjectFields.IsScalar(type)
        && (type.IsValueType || type.IsArray || UserAssemblies.IsApplication(type)
            || type.Name == typeof(Lazy<>).Name
            || s_containers.Any(prefix => type.Namespace?.StartsWith(prefix, StringComparison.Ordinal) == true));
}
