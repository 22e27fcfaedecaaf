using System.Collections;
using System.Reflection;
using Akka.Actor;

namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>Compares two events by their fields. It uses no serializer, which would hide whatever it has dropped.</summary>
internal sealed class ObjectComparison
{
    private const int MaxDepth = 200;
    private const BindingFlags OwnFields = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>The objects on the way to the current one. A cycle leads back to one of them.</summary>
    private readonly HashSet<object> _path = new(ReferenceEqualityComparer.Instance);

    public static bool AreSame(object left, object right) => new ObjectComparison().Compare(left, right);

    private static IEnumerable<FieldInfo> ListFields(Type? type) =>
        type is null ? [] : type.GetFields(OwnFields).Concat(ListFields(type.BaseType));

    private static bool IsUnordered(object items) => items is IDictionary || Array.Exists(
        items.GetType().GetInterfaces(), type => type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ISet<>));

    private bool Compare(object? left, object? right)
    {
        if (ReferenceEquals(left, right)) return true;
        if (left is null || right is null) return false;
        if (left is IActorRef own) return right is IActorRef other && own.Path.Equals(other.Path);
        if (left is string or decimal or Enum or Type or Uri || left.GetType().IsPrimitive) return left.Equals(right);
        if (left is byte[] bytes) return right is byte[] copy && bytes.AsSpan().SequenceEqual(copy);
        if (!_path.Add(left)) return true;
        var isSame = _path.Count <= MaxDepth && CompareParts(left, right);
        _path.Remove(left);
        return isSame;
    }

    /// <summary>The fields of a collection also say how it was built, so only its items count.</summary>
    private bool CompareParts(object left, object right)
    {
        if (left is not IEnumerable items || right is not IEnumerable others)
        {
            return left.GetType() == right.GetType()
                && ListFields(left.GetType()).All(field => Compare(field.GetValue(left), field.GetValue(right)));
        }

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
