using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using ActorQuorum.Core;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Explorer.States;

/// <summary>
/// Copies a <see cref="RaftCore"/> by reflection, so that a search can branch from any state, and a new field of the core needs no change
/// here. It relies on the core's mutable objects forming a tree.
/// </summary>
internal static class DeepCopy
{
    private static readonly ConcurrentDictionary<Type, Func<object, object?>?> s_copiers = new();

    public static RaftCore Of(RaftCore core) => (RaftCore)FindCopier(typeof(RaftCore))!(core)!;

    /// <summary>Returns null for a type whose values can be shared.</summary>
    private static Func<object, object?>? FindCopier(Type type) => s_copiers.GetOrAdd(type, CreateCopier);

    private static Func<object, object?>? CreateCopier(Type type)
    {
        // The effects are empty between two turns.
        var isRecord = type.GetMethod("<Clone>$") is not null;
        if (type.IsValueType || type.IsInterface || isRecord || type == typeof(Membership) || type == typeof(Effects)) return null;

        // The core caches delegates that are bound to itself, and creates them again when they are null.
        if (type.IsSubclassOf(typeof(Delegate))) return static _ => null;

        // Every copy draws the same election deadlines, so that the generator's state cannot distinguish two states.
        if (type == typeof(SplitMix64)) return static _ => new SplitMix64(0);
        if (type.IsArray) return CreateArrayCopier(FindCopier(type.GetElementType()!)!);
        if (type.IsGenericType) return CreateCollectionCopier(type);

        var fields = type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            .Select(field => (Field: field, Copy: FindCopier(field.FieldType))).Where(field => field.Copy is not null).ToArray();
        return original =>
        {
            var copy = CloneShallowly(original);
            foreach (var field in fields)
                if (field.Field.GetValue(original) is { } value)
                    field.Field.SetValue(copy, field.Copy!(value));
            return copy;
        };
    }

    private static Func<object, object?> CreateArrayCopier(Func<object, object?> copyElement) => original =>
    {
        var copy = (object?[])((Array)original).Clone();
        for (var at = 0; at < copy.Length; at++) copy[at] = copyElement(copy[at]!);
        return copy;
    };

    private static Func<object, object?> CreateCollectionCopier(Type type)
    {
        if (type.GenericTypeArguments.Any(element => FindCopier(element) is not null))
            throw new NotSupportedException($"The elements of {type} are mutable, so add a way to copy them.");
        var element = type.GetInterface("IEnumerable`1")!;
        var source = type.GetInterface("IDictionary`2") ?? element;
        var constructor = ConstructorInvoker.Create(type.GetConstructor([source])!);
        return original => constructor.Invoke(original);
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "MemberwiseClone")]
    private static extern object CloneShallowly(object original);
}
