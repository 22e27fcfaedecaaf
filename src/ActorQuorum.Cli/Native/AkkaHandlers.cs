using System.Diagnostics.CodeAnalysis;
using System.Linq.Expressions;
using T = object;

namespace ActorQuorum.Cli.Native;

/// <summary>
/// Akka.NET builds a delegate type for each ReceiveActor when the actor starts, with one parameter for each handler. A native program
/// has only the types that its compiler has seen, so this class names them. Nothing calls it.
/// </summary>
internal static class AkkaHandlers
{
    public static void KeepAll()
    {
        Keep<Func<T, bool>>();
        Keep<Func<T, T, bool>>();
        Keep<Func<T, T, T, bool>>();
        Keep<Func<T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, T, T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, T, T, T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, T, T, T, T, T, T, T, T, T, bool>>();
    }

    private static void Keep<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicMethods)] THandler>() =>
        Expression.Lambda<THandler>(Expression.Empty()).Compile();
}
