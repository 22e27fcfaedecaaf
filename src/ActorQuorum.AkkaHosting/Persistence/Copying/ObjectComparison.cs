using System.Collections;
using System.Reflection;
using Akka.Actor;
using Google.Protobuf;

namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>Compares two events by their fields. It uses no serializer, which would hide whatever it has dropped.</summary>
/// <param name="read">Turns stored bytes into their object. Akka's own snapshots can contain some.</param>
internal sealed class ObjectComparison(Func<StoredPayload, object>? read)
{
    private const int MaxDepth = 200;
    private const BindingFlags OwnFields = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>The objects on the way to the current one. A cycle leads back to one of them.</summary>
    private readonly HashSet<object> _path = new(ReferenceEqualityComparer.Instance);

    public static bool AreSame(object left, object right, Func<StoredPayload, object>? read = null) =>
        new ObjectComparison(read).Compare(left, right);

    private static IEnumerable<FieldInfo> ListFields(Type? type) =>
        type is null ? [] : type.GetFields(OwnFields).Concat(ListFields(type.BaseType));

    /// <summary>The types that the compiler makes for collection expressions have a name that C# cannot write.</summary>
    private static bool IsOfLibrary(Type type) => type.Name.StartsWith('<') || type.Namespace?.Split('.')[0] is "System" or "Microsoft";

    private static bool IsUnordered(object items) => items is IDictionary || Array.Exists(
        items.GetType().GetInterfaces(), type => type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ISet<>));

    private bool Compare(object? left, object? right)
    {
        if (ReferenceEquals(left, right)) return true;
        if (left is null || right is null) return false;
        if (read is not null && left is StoredPayload leftBytes) left = read(leftBytes);
        if (read is not null && right is StoredPayload rightBytes) right = read(rightBytes);
        if (left is IActorRef own) return right is IActorRef other && own.Path.Equals(other.Path);
        if (left is string or decimal or Enum or Type or Uri or ActorPath or IMessage || left.GetType().IsPrimitive)
            return left.Equals(right);
        if (left is byte[] bytes) return right is byte[] copy && bytes.AsSpan().SequenceEqual(copy);
        if (!_path.Add(left)) return true;
        var isSame = _path.Count <= MaxDepth && CompareParts(left, right);
        _path.Remove(left);
        return isSame;
    }

    private bool CompareFields(object left, object right, IEnumerable<FieldInfo> fields) =>
        left.GetType() == right.GetType() && fields.All(field => Compare(field.GetValue(left), field.GetValue(right)));

    /// <summary>The fields of .NET's collections also say how they were built, so only their items count.</summary>
    private bool CompareParts(object left, object right)
    {
        if (left is not IEnumerable items || right is not IEnumerable others) return CompareFields(left, right, ListFields(left.GetType()));
        var ownFields = ListFields(left.GetType()).Where(field => !IsOfLibrary(field.DeclaringType!)).ToList();
        if (ownFields.Count > 0 && !CompareFields(left, right, ownFields)) return false;

        var rest = new LinkedList<object?>(others.Cast<object?>());
        var isUnordered = IsUnordered(left);
        foreach (var item in items)
        {
            var match = rest.First;
            while (match is not null && !Compare(item, match.Value)) match = isUnordered ? match.Next : null;
            if (match is null) return false;
            rest.Remove(match);
        }

        return rest.Count == 0;
    }
}
