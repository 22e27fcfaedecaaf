using System.Reflection;
using System.Runtime.CompilerServices;
using ActorQuorum.TestKit.Runtime;

namespace ActorQuorum.TestKit.Statics;

/// <summary>A static field of the application, with a hash of its content that shows when something has changed it.</summary>
internal sealed class StaticField(FieldInfo info)
{
    private const int MaxHashedValues = 64;

    /// <summary>The name in the source. An automatic property stores its value in <c>&lt;Name&gt;k__BackingField</c>.</summary>
    public string Name { get; } = $"{info.DeclaringType!.Name}.{info.Name.TrimStart('<').Split('>')[0]}";

    /// <summary>
    /// Whether the type's initializer uses nothing but constructors and .NET's core. Reading the field runs the initializer, and any other
    /// initializer may depend on something that the application has not set up yet.
    /// </summary>
    public bool CanReadEarly { get; } = info.DeclaringType!.TypeInitializer is not { } initializer
        || CodeScan.ReadOperands(initializer).All(member =>
            member is not (MethodInfo { IsStatic: true } or FieldInfo { IsStatic: true })
            || member.DeclaringType == info.DeclaringType && member is FieldInfo
            || member.DeclaringType!.Name.StartsWith('<') || member.Module == typeof(object).Module);

    public int LastHash { get; set; }

    public object? Read()
    {
        try
        {
            return info.GetValue(null);
        }
        catch (Exception error) when (error is TypeInitializationException or TargetInvocationException)
        {
            return null; // No program can use the field either.
        }
    }

    /// <summary>Hashes the first values that the field leads to, breadth first.</summary>
    public int ComputeHash()
    {
        var hash = new HashCode();
        Queue<object?> pending = new([Read()]);
        for (var count = 0; count < MaxHashedValues && pending.TryDequeue(out var value); count++)
        {
            var type = value?.GetType();
            if (value is SemaphoreSlim semaphore) hash.Add(semaphore.CurrentCount);
            else if (type is null || ObjectFields.IsScalar(type)) hash.Add(value);
            else if (!type.IsValueType) hash.Add(RuntimeHelpers.GetHashCode(value));
            if (type is null || !HoldsApplicationData(type)) continue;
            foreach (var part in ObjectFields.Read(value!).Take(MaxHashedValues - count - pending.Count)) pending.Enqueue(part);
        }

        return hash.ToHashCode();
    }

    /// <summary>Other library objects, such as a <c>Regex</c> or <c>JsonSerializerOptions</c>, change only their own caches.</summary>
    private static bool HoldsApplicationData(Type type) =>
        !ObjectFields.IsScalar(type)
        && (type.IsValueType || type.IsArray || UserAssemblies.IsApplication(type)
            || type.Namespace?.StartsWith("System.Collections", StringComparison.Ordinal) == true);
}
