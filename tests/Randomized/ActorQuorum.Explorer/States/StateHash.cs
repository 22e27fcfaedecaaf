using System.Collections;
using System.Collections.Concurrent;
using System.Linq.Expressions;
using System.Reflection;
using ActorQuorum.Core;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Explorer.States;

/// <summary>
/// Computes a 64-bit fingerprint of every field of an object graph. As in TLC, two states with the same fingerprint count as equal, and
/// among ten million states the chance of any collision is about one in 400,000.
/// </summary>
internal static class StateHash
{
    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, Func<ulong, object, ulong>> s_hashers = new();

    public static ulong Of(object value) => AddObject(0, value);

    /// <summary>The finalizer of SplitMix64, applied to the hash so far and the next number.</summary>
    public static ulong Add(ulong hash, ulong number)
    {
        var mixed = (hash ^ number) + 0x9E3779B97F4A7C15;
        mixed = (mixed ^ (mixed >> 30)) * 0xBF58476D1CE4E5B9;
        mixed = (mixed ^ (mixed >> 27)) * 0x94D049BB133111EB;
        return mixed ^ (mixed >> 31);
    }

    private static ulong AddObject(ulong hash, object? value) =>
        value is null ? Add(hash, 0) : s_hashers.GetOrAdd(value.GetType(), Compile)(hash, value);

    private static ulong AddText(ulong hash, string text)
    {
        foreach (var character in text) hash = Add(hash, character);
        return Add(hash, (ulong)text.Length);
    }

    private static ulong AddBytes(ulong hash, ReadOnlyMemory<byte> bytes)
    {
        foreach (var value in bytes.Span) hash = (hash ^ value) * 0x100000001B3;
        return Add(hash, (ulong)bytes.Length);
    }

    private static ulong AddItems(ulong hash, IEnumerable items)
    {
        foreach (var item in items) hash = AddObject(hash, item);
        return Add(hash, ulong.MaxValue);
    }

    private static Func<ulong, object, ulong> Compile(Type type)
    {
        var hash = Expression.Parameter(typeof(ulong));
        var value = Expression.Parameter(typeof(object));
        var tagged = Call(nameof(Add), hash, Expression.Constant(AddText(0, type.Name)));
        return Expression.Lambda<Func<ulong, object, ulong>>(AddContent(tagged, Expression.Convert(value, type)), hash, value).Compile();
    }

    private static Expression AddContent(Expression hash, Expression value)
    {
        var type = value.Type;
        if (type == typeof(bool)) return Call(nameof(Add), hash, Expression.Condition(value, Number(1), Number(0)));
        if (type.IsPrimitive || type.IsEnum) return Call(nameof(Add), hash, Expression.Convert(value, typeof(ulong)));
        if (type == typeof(string)) return Call(nameof(AddText), hash, value);
        if (type == typeof(ReadOnlyMemory<byte>)) return Call(nameof(AddBytes), hash, value);
        if (type.IsAssignableTo(typeof(IEnumerable))) return Call(nameof(AddItems), hash, Expression.Convert(value, typeof(IEnumerable)));
        for (var owner = type; owner is not null; owner = owner.BaseType)
        {
            foreach (var field in owner.GetFields(Declared).Where(field => IsState(field.FieldType)))
            {
                var content = Expression.Field(value, field);
                hash = field.FieldType.IsValueType ? AddContent(hash, content) : Call(nameof(AddObject), hash, content);
            }
        }

        return hash;
    }

    /// <summary>Leaves out what <see cref="DeepCopy"/> resets, and the options, which follow from the rest of a node's state.</summary>
    private static bool IsState(Type type) =>
        type != typeof(SplitMix64) && type != typeof(Effects) && type != typeof(RaftOptions) && !type.IsSubclassOf(typeof(Delegate));

    private static ConstantExpression Number(ulong number) => Expression.Constant(number);

    private static MethodCallExpression Call(string method, Expression hash, Expression value) =>
        Expression.Call(typeof(StateHash), method, null, hash, value);
}
